import type { ComponentChildren } from "preact";
import type { Failure } from "./api";

export function Card({ title, note, children }: { title: string; note?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card" aria-label={title}>
      <div class="card-head">
        <h2>{title}</h2>
        <p class="hint">{note}</p>
      </div>
      {children}
    </section>
  );
}

/** A table that scrolls sideways in a narrow window, also by keyboard. */
export function Table({ label, columns, children }: { label: string; columns: string[]; children: ComponentChildren }) {
  return (
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>{columns.map((name) => <th key={name} scope="col">{name}</th>)}</tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

export function Unanswered({ nodes, missing = "actors" }: { nodes: Failure[]; missing?: string }) {
  return <>{nodes.map((f) => <p key={f.node} class="error-text result">Node {f.node} did not answer, so its {missing} are missing: {f.error}</p>)}</>;
}

export type Tone = "good" | "warn" | "bad";

export function Tag({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`tag ${tone}`}>{children}</span>;
}
