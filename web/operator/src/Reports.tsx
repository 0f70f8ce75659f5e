import { useEffect, useState } from "preact/hooks";
import { get, post, type Report, type ReportPage } from "./api";
import { formatDate, sentence } from "./format";
import { Card, Tag } from "./parts";
import { Reported } from "./Reported";

/** The open reports. They are not polled, because each read is an entry in the audit log. */
export function Reports() {
  const [page, setPage] = useState<ReportPage>();
  const [error, setError] = useState<string>();
  const [busy, setBusy] = useState(false);

  async function load(shown?: ReportPage): Promise<void> {
    setBusy(true);
    const { value, error } = await get<ReportPage>(`v1/reports?limit=20&after=${shown?.next ?? ""}`);
    if (value) setPage({ ...value, reports: [...(shown?.reports ?? []), ...value.reports] });
    setError(error);
    setBusy(false);
  }

  async function resolve(id: string): Promise<void> {
    setBusy(true);
    const { error } = await post(`v1/reports/${id}/resolve`);
    if (!error) setPage((was) => was && { ...was, reports: was.reports.filter((r) => r.id !== id) });
    setError(error);
    setBusy(false);
  }

  useEffect(() => void load(), []);

  return (
    <Card title="Reports" note="Open reports, newest first">
      <div class="stack">
        {page?.end && page.reports.length === 0 && <p class="hint">No report is open.</p>}
        {page?.reports.map((report) => (
          <article key={report.id} class="report" aria-label={`Report ${report.id}`}>
            <Details report={report} />
            <button class="button" disabled={busy} onClick={() => void resolve(report.id)}>Resolve</button>
          </article>
        ))}
        <div class="controls" aria-live="polite">
          <button class="button" disabled={busy} onClick={() => void load()}>Refresh</button>
          {page && !page.end && <button class="button" disabled={busy} onClick={() => void load(page)}>Show older</button>}
          {error && <p class="error-text">{sentence(error)}</p>}
        </div>
      </div>
    </Card>
  );
}

function Details({ report }: { report: Report }) {
  const group = report.conversation?.group;
  return (
    <>
      <h3>{report.reporter} reports {report.user}{group && ` in ${group}`}</h3>
      <p class="hint">{formatDate(report.createdAt)} · {report.id}</p>
      <p class="quoted" dir="auto">{report.reason || "–"}</p>
      {report.messages.length > 0 && <p class="hint">{report.notice}</p>}
      {report.messages.map((m, i) => (
        <blockquote key={i}>
          <p class="hint">{m.kind} · {m.id} · <Verdict matches={m.matches} /></p>
          <Reported kind={m.kind} payload={m.payload ?? ""} />
        </blockquote>
      ))}
    </>
  );
}

function Verdict({ matches }: { matches: boolean | undefined }) {
  if (matches === undefined) return <>not checked</>;
  return matches ? <Tag tone="good">matches the server's copy</Tag> : <Tag tone="bad">differs from the server's copy</Tag>;
}
