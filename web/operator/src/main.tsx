// The operator's page. It resolves reports; rookery ctl makes all other changes.

import { render } from "preact";
import "../../app/src/styles/base.css";
import logo from "../../app/src/styles/logo.svg";
import { Busiest } from "./Busiest";
import { Charts } from "./Charts";
import { Connections } from "./Connections";
import { Differences } from "./Differences";
import { formatClock } from "./format";
import { Health } from "./Health";
import { Nodes } from "./Nodes";
import "./operator.css";
import { Quarantined } from "./Quarantined";
import { Reports } from "./Reports";
import { ShardMap } from "./ShardMap";
import { SignIn } from "./SignIn";
import { failure, overview, poll } from "./state";
import { refused, token } from "./token";
import { Usage } from "./Usage";
import { UserLookup } from "./UserLookup";

function Page() {
  const last = overview.value;
  const locked = refused.value !== undefined;
  return (
    <div class="page stack">
      <header>
        <img src={logo} alt="" width={30} height={30} />
        <h1>Rookery cluster</h1>
        <p class="hint cluster">{last?.status.cluster}</p>
        {last && <p class="hint">Updated {formatClock(last.time)}</p>}
        {!locked && !token.value && <a href="metrics">Metrics</a>}
      </header>
      {locked ? <main><SignIn /></main> : <main class="stack">
        <Health />
        {last && (
          <div class={failure.value ? "stack stale" : "stack"}>
            <Quarantined />
            {last.status.settingDifferences && <Differences settings={last.status.settingDifferences} />}
            <Charts members={last.status.members} />
            <Nodes members={last.status.members} self={last.node} />
            <ShardMap status={last.status} />
            <Busiest />
            <Connections />
            <Usage />
          </div>
        )}
        <UserLookup />
        {last && <Reports />}
      </main>}
    </div>
  );
}

render(<Page />, document.body.appendChild(document.createElement("div")));
void poll();
