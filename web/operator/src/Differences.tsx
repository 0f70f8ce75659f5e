import type { SettingDifference } from "./api";
import { Card, Table } from "./parts";

export function Differences({ settings }: { settings: SettingDifference[] }) {
  return (
    <Card title="Settings that differ" note="Give every node the same value, and restart those that you change">
      <Table label="Settings" columns={["Setting", "Value", "Nodes"]}>
        {settings.flatMap(({ setting, values }) => values.map(({ value, nodes }, i) => (
          <tr key={`${setting} ${value}`}>
            {i === 0 && <th scope="row" rowSpan={values.length}>{setting}</th>}
            <td>{value || <span class="muted">not set</span>}</td>
            <td>{nodes.join(", ")}</td>
          </tr>
        )))}
      </Table>
    </Card>
  );
}
