import type { Member } from "./api";
import { formatNumber, formatUptime } from "./format";
import { Card, Table, Tag } from "./parts";

const columns = ["Node", "State", "Peer address", "Zone", "Roles", "Version", "Uptime", "Sessions", "Replicas", "Leads", "If it failed now"];

const withoutReasons = (loss: string): string => loss.replace(/:[^;]*/g, "");

export function Nodes({ members, self }: { members: Member[]; self: string }) {
  return (
    <Card title="Nodes" note={`${members.filter((m) => m.answers).length} of ${members.length} reachable`}>
      <Table label="Nodes" columns={columns}>
        {members.map((m) => (
          <tr key={m.node}>
            <th scope="row" title={m.node}>Node {m.number} {m.node === self && <span class="hint">this node</span>}</th>
            <td><Tag tone={!m.answers ? "bad" : m.state === "ready" ? "good" : "warn"}>{m.state}</Tag></td>
            <td>{m.peer || "–"}</td>
            <td>{m.zone || "–"}</td>
            <td>{m.roles.join(", ")}</td>
            <td><div class="version ellipsis" title={m.version}>{m.version}</div></td>
            <td>{m.traffic ? formatUptime(m.traffic.uptimeSeconds) : "–"}</td>
            <td>{m.traffic ? formatNumber(m.traffic.sessions) : "–"}</td>
            <td>{formatNumber(m.groups)}</td>
            <td>{formatNumber(m.leads)}</td>
            <td class="wraps" title={m.loss}>{m.loss.startsWith("nothing") ? "nothing is lost" : withoutReasons(m.loss)}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
