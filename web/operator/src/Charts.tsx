import { useState } from "preact/hooks";
import type { Member } from "./api";
import { formatClock, formatLatency, formatNumber } from "./format";
import { Card } from "./parts";
import type { Figure, Sample } from "./samples";
import { samples } from "./state";

interface ChartProps {
  title: string;
  scope: string;
  lines: { figure: Figure; name: string }[];
  format?: (value: number) => string;
  /** The top of the axis while all values are lower. */
  leastTop?: number;
}

export function Charts({ members }: { members: Member[] }) {
  const reporting = members.filter((m) => m.traffic).length;
  if (reporting === 0) return <Card title="Traffic"><p>No node has reported its traffic.</p></Card>;
  const scope = reporting === members.length ? "whole cluster" : `${reporting} of ${members.length} nodes`;
  return (
    <div class="charts">
      <Chart title="Sessions" scope={scope} lines={[{ figure: "sessions", name: "connected" }]} />
      <Chart title="Rates per second" scope={scope} lines={[
        { figure: "sent", name: "sent" },
        { figure: "delivered", name: "delivered" },
        { figure: "requests", name: "REST calls" },
        { figure: "errors", name: "errors" },
      ]} />
      <Chart title="WebSocket send latency" scope={scope} format={formatLatency} leastTop={0.001} lines={[
        { figure: "p50", name: "median" },
        { figure: "p99", name: "99th percentile" },
      ]} />
    </div>
  );
}

/** Rounds up to a number whose half is round too. */
function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6, 8].find((step) => step * power >= value) ?? 10);
}

function Chart({ title, scope, lines, format = formatNumber, leastTop = 2 }: ChartProps) {
  const [pointer, setPointer] = useState<number>(); // in percent of the width
  const all = samples.value;
  const end = all.at(-1)?.time ?? 0;
  const span = Math.max(60_000, end - (all[0]?.time ?? 0));
  const top = roundUp(Math.max(leastTop, ...lines.flatMap(({ figure }) => all.map((s) => (s[figure] ?? 0) * 1.05))));
  const x = ({ time }: Sample): number => 100 - ((end - time) / span) * 100;
  const pointed = pointer === undefined ? undefined : all.find((s) => x(s) >= pointer);
  const shown = pointed ?? all.at(-1);
  // "h0" draws a dot for a value between two gaps.
  const path = (figure: Figure): string =>
    all.map((s, i) => (s[figure] === undefined ? "" : `${all[i - 1]?.[figure] === undefined ? "M" : "L"}${x(s)} ${100 - (s[figure] / top) * 100}h0`)).join("");
  return (
    <Card title={title} note={pointed ? `at ${formatClock(pointed.time)}` : scope}>
      <dl class="figures">
        {lines.map(({ figure, name }) => (
          <div key={figure} class={`series ${figure}`}>
            <dt>{name}</dt>
            <dd>{shown?.[figure] === undefined ? "–" : format(shown[figure])}</dd>
          </div>
        ))}
      </dl>
      <div class="plot" role="img" aria-label={`Chart from ${formatClock(end - span)} to ${formatClock(end)}`}>
        <div class="y-axis"><span>{format(top)}</span><span>{format(top / 2)}</span><span>0</span></div>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none"
          onPointerMove={(e) => setPointer((e.offsetX / e.currentTarget.clientWidth) * 100)} onPointerLeave={() => setPointer(undefined)}>
          <path class="grid" d={`M0 0h100M0 50h100M0 100h100${pointed ? `M${x(pointed)} 0v100` : ""}`} />
          {lines.toReversed().map(({ figure }) => <path key={figure} class={`series ${figure}`} d={path(figure)} />)}
        </svg>
        <div class="x-axis"><span>{formatClock(end - span)}</span><span>{formatClock(end)}</span></div>
      </div>
    </Card>
  );
}
