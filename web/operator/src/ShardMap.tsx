import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Status } from "./api";
import { formatNumber } from "./format";
import { Card } from "./parts";
import { classify, replicaStates, shardStates, type Shard } from "./shards";

/** Shard numbers by state. */
type Cells = Map<string, number[]>;

function cellsOf(shards: Shard[], stateOf: (shard: Shard) => string | undefined): Cells {
  const cells: Cells = new Map();
  for (const shard of shards) {
    const state = stateOf(shard);
    if (!state) continue;
    if (!cells.has(state)) cells.set(state, []);
    cells.get(state)?.push(shard.number);
  }
  return cells;
}

function mapOf({ members, groups }: Status) {
  const reachable = new Set(members.filter((m) => m.answers).map((m) => m.number));
  const all = groups.map((group) => classify(group, reachable));
  const shards = all.slice(1);
  const nodes = members.filter((m) => m.roles.includes("data")).map(({ number }) => ({ number, cells: cellsOf(shards, (s) => s.replicas.get(number)) }));
  return { all, nodes, health: cellsOf(shards, (s) => s.state) };
}

const maxListed = 12;

export function ShardMap({ status }: { status: Status }) {
  const { all, nodes, health } = useMemo(() => mapOf(status), [status]);
  const [typed, setTyped] = useState("");
  const selected = typed === "" ? undefined : all[Number(typed)];
  const select = (shard: number): void => setTyped(String(shard));
  const common = { count: status.shards, selected: selected?.number, select };
  const affected = shardStates.flatMap((state) => (state === "healthy" ? [] : (health.get(state) ?? [])));
  return (
    <Card title="Shards" note={`The meta group is ${all[0]?.state}`}>
      <div class="map">
        <ul class="legend">
          {shardStates.toReversed().map((state) => <li key={state} class={state}>{formatNumber(health.get(state)?.length ?? 0)} {state}</li>)}
        </ul>
        <Row name="Health" cells={health} {...common} />
        <ul class="legend">
          {replicaStates.filter((state) => nodes.some(({ cells }) => cells.has(state))).map((state) => <li key={state} class={state}>{state}</li>)}
        </ul>
        {nodes.map(({ number, cells }) => <Row key={number} name={`Node ${number}`} cells={cells} {...common} />)}
      </div>
      <div class="controls">
        <label for="shard">Shard</label>
        <input id="shard" class="input" type="number" min={0} max={status.shards} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
        <p aria-live="polite" class={selected ? "" : "hint"}>
          {selected ? describe(selected) : `Click a cell, or enter 1 to ${formatNumber(status.shards)}. The meta group is 0.`}
        </p>
        {affected.length > 0 && (
          <p class="affected hint">
            Not healthy:
            {affected.slice(0, maxListed).map((n) => <button key={n} class="link-button" aria-label={`Show shard ${n}`} onClick={() => select(n)}>{n}</button>)}
            {affected.length > maxListed && `and ${formatNumber(affected.length - maxListed)} more`}
          </p>
        )}
      </div>
    </Card>
  );
}

function describe({ number, state, replicas }: Shard): string {
  const places = [...replicas].map(([node, role]) => `${node ? `node ${node}` : "a removed node"} (${role})`);
  return `${number ? `Shard ${number}` : "The meta group"} is ${state}: ${places.join(", ")}.`;
}

interface RowProps {
  name: string;
  cells: Cells;
  count: number;
  selected: number | undefined;
  select: (shard: number) => void;
}

/** Draws each shard at the same place in every row. One path for each state keeps thousands of cells cheap. */
function Row({ name, cells, count, selected, select }: RowProps) {
  const svg = useRef<SVGSVGElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (svg.current) observer.observe(svg.current);
    return () => observer.disconnect();
  }, []);

  const leastWidth = count > 1024 ? 4 : 8;
  const columns = Math.min(count, 2 ** Math.floor(Math.log2(Math.max(16, width / leastWidth))));
  const w = Math.max(leastWidth, width / columns);
  const h = Math.min(20, Math.ceil(w));
  const gap = w > 12 ? 2 : 1;
  const cell = (shard: number): string => `M${((shard - 1) % columns) * w} ${Math.floor((shard - 1) / columns) * h}h${w - gap}v${h - gap}h${gap - w}z`;
  const counts = [...cells].map(([state, shards]) => `${shards.length} ${state}`).join(", ");
  return (
    <>
      <span aria-hidden="true">{name}</span>
      <svg ref={svg} height={Math.ceil(count / columns) * h - gap} role="img" aria-label={`${name}: ${counts || "no replicas"}`}
        onClick={(e) => select(Math.min(count, Math.floor(e.offsetY / h) * columns + Math.floor(e.offsetX / w) + 1))}>
        {[...cells].map(([state, shards]) => <path key={state} class={state} d={shards.map(cell).join("")} />)}
        {selected ? <path class="selection" d={cell(selected)} /> : null}
      </svg>
    </>
  );
}
