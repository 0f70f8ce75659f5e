import { useEffect, useState } from "preact/hooks";
import { get, type Load, type Result, type Top } from "./api";
import { formatClock, formatLatency, formatNumber, formatSize, sentence } from "./format";
import { Card, Table, Unanswered } from "./parts";

/** With the 4 s that a node waits for another, this stays below the page's timeout. */
const seconds = 2;
const workColumns = ["Node", "Steps", "Loop time", "Written", "Refusals"];

/** Measures once, and then on request, so that an open page costs the actors nothing. */
export function Busiest() {
  const [result, setResult] = useState<Result<Top> & { time: number }>();
  const [measuring, setMeasuring] = useState(false);

  async function measure(): Promise<void> {
    setMeasuring(true);
    const answer = await get<Top>(`v1/actors:top?for=${seconds}s`);
    setResult({ ...answer, time: Date.now() });
    setMeasuring(false);
  }
  useEffect(() => void measure(), []);

  return (
    <Card title="Busiest actors" note={result?.value && `Measured for ${seconds} s at ${formatClock(result.time)}`}>
      {result?.value ? <Lists top={result.value} /> : result && <p class="error-text">{sentence(result.error)}</p>}
      <div class="controls">
        <button class="button" disabled={measuring} onClick={() => void measure()}>{measuring ? "Measuring…" : "Measure again"}</button>
      </div>
    </Card>
  );
}

function Lists({ top }: { top: Top }) {
  return (
    <>
      {top.actors.length === 0 ? <p class="hint">No actor had work.</p> : (
        <div class="busiest">
          <Table label="Actors by loop time" columns={["Actor", "Kind", "Shard", ...workColumns]}>
            {top.actors.map((load) => <Row key={`${load.node} ${load.shard} ${load.actor}`} load={load} />)}
          </Table>
          {top.senders.length > 0 && (
            <Table label="Senders" columns={["Sender", "Sends"]}>
              {top.senders.map((s) => <tr key={s.user}><th scope="row">{s.user}</th><td>{formatNumber(s.sends)}</td></tr>)}
            </Table>
          )}
        </div>
      )}
      {top.partial && <p class="hint">A node had too many actors to count each.</p>}
      <Unanswered nodes={top.unanswered} />
    </>
  );
}

function Row({ load }: { load: Load }) {
  return (
    <tr>
      <th scope="row">{load.actor}</th>
      <td>{load.kind}</td>
      <td>{load.shard}</td>
      <td>{load.node}</td>
      <td>{formatNumber(load.steps)}</td>
      <td>{formatLatency(load.loopTimeNs / 1e9)}</td>
      <td>{formatSize(load.bytesWritten)}</td>
      <td>{formatNumber(load.refusals)}</td>
    </tr>
  );
}
