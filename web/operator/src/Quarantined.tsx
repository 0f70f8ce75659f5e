import { useEffect, useState } from "preact/hooks";
import { get, type Quarantine } from "./api";
import { formatClock, formatDate, formatNumber } from "./format";
import { Card, Table, Unanswered } from "./parts";

const pauseMs = 5000;
const columns = ["Actor", "Kind", "Shard", "Node", "Since", "Next attempt", "Parked steps", "Cause"];

/** The last list stays while the node does not answer, which Health reports. */
function useQuarantine(): Quarantine | undefined {
  const [list, setList] = useState<Quarantine>();
  useEffect(() => {
    let shown = true;
    async function poll(): Promise<void> {
      if (!shown) return;
      const { value } = await get<Quarantine>("v1/actors:quarantined");
      if (value) setList(value);
      setTimeout(() => void poll(), pauseMs);
    }
    void poll();
    return () => { shown = false; };
  }, []);
  return list;
}

/** Appears only while an actor is quarantined. */
export function Quarantined() {
  const list = useQuarantine();
  if (!list?.total) return null;

  return (
    <Card title="Quarantined actors" note={`${list.actors.length} of ${formatNumber(list.total)} shown`}>
      <Table label="Actors in quarantine" columns={columns}>
        {list.actors.map((a) => (
          <tr key={`${a.node} ${a.shard} ${a.actor}`}>
            <th scope="row">{a.actor}</th>
            <td>{a.kind}</td>
            <td>{a.shard}</td>
            <td>{a.node}</td>
            <td>{formatDate(a.since)}</td>
            <td>{formatClock(Date.parse(a.retryAt))}</td>
            <td>{formatNumber(a.parked)}</td>
            <td class="wraps"><bdi>{a.cause}</bdi></td>
          </tr>
        ))}
      </Table>
      <Unanswered nodes={list.unanswered} />
    </Card>
  );
}
