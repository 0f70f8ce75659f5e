import { useState } from "preact/hooks";
import { get, type Failure, type Result } from "./api";
import { formatClock, formatNumber, formatSize, sentence } from "./format";
import { Card, Table } from "./parts";

interface Breakdown {
  bytes: number;
  kinds: { kind: string; bytes: number }[];
}

/** The response of GET /v1/usage. */
interface Measured {
  nodes: { node: number; disk: Breakdown; memory: Breakdown }[];
  mailboxes: { user: string; shard: number; entries: number; bytes: number }[];
  partial: boolean;
  unanswered: Failure[];
}

/**
 * Measures usage only when the operator asks, because a measurement makes each node run a garbage collection and read
 * its store.
 */
export function Usage() {
  const [result, setResult] = useState<Result<Measured> & { time: number }>();
  const [measuring, setMeasuring] = useState(false);

  async function measure(): Promise<void> {
    setMeasuring(true);
    const answer = await get<Measured>("v1/usage");
    setResult({ ...answer, time: Date.now() });
    setMeasuring(false);
  }

  return (
    <Card title="Disk and memory" note={result?.value ? `Measured at ${formatClock(result.time)}` : "By kind, with the largest mailboxes"}>
      {result?.value ? <Lists usage={result.value} /> : result && <p class="error-text">{sentence(result.error)}</p>}
      <div class="controls">
        <button class="button" disabled={measuring} onClick={() => void measure()}>{measuring ? "Measuring…" : "Measure usage"}</button>
      </div>
    </Card>
  );
}

function Lists({ usage }: { usage: Measured }) {
  return (
    <>
      <Kinds title="Disk" nodes={usage.nodes.map((n) => ({ node: n.node, ...n.disk }))} />
      <Kinds title="Memory" nodes={usage.nodes.map((n) => ({ node: n.node, ...n.memory }))} />
      {usage.mailboxes.length === 0 ? <p class="hint">No mailbox with entries was found.</p> : (
        <Table label="Largest mailboxes" columns={["Largest mailboxes", "Shard", "Entries", "Size"]}>
          {usage.mailboxes.map((m) => (
            <tr key={m.user}><th scope="row">{m.user}</th><td>{m.shard}</td><td>{formatNumber(m.entries)}</td><td>{formatSize(m.bytes)}</td></tr>
          ))}
        </Table>
      )}
      {usage.partial && <p class="hint">A node could not count every mailbox. A mailbox that has grown recently may be missing.</p>}
      {usage.unanswered.map((f) => (
        <p key={f.node} class="error-text result">Node {f.node} is missing from this report, as are the mailboxes of the shards that it leads: {f.error}</p>
      ))}
    </>
  );
}

/** A row for each kind, the largest first, and a column for each node. */
function Kinds({ title, nodes }: { title: string; nodes: (Breakdown & { node: number })[] }) {
  const kinds = new Set(nodes.flatMap((n) => n.kinds).sort((a, b) => b.bytes - a.bytes).map((k) => k.kind));
  return (
    <Table label={`${title} by kind`} columns={[title, ...nodes.map((n) => `Node ${n.node}`)]}>
      <tr><th scope="row">Total</th>{nodes.map((n) => <td key={n.node}>{formatSize(n.bytes)}</td>)}</tr>
      {[...kinds].map((kind) => (
        <tr key={kind}>
          <th scope="row">{kind}</th>
          {nodes.map((n) => <td key={n.node}>{formatSize(n.kinds.find((k) => k.kind === kind)?.bytes ?? 0)}</td>)}
        </tr>
      ))}
    </Table>
  );
}
