/** The first page. */

import type { Need, OverviewPage } from "../page-data.ts";
import { useShell } from "./action.ts";
import { Lanes } from "./lanes.tsx";
import { ChangeButton, Command, Heading, Prose, Said } from "./parts.tsx";
import { CreateDialog } from "./plan-dialogs.tsx";
import { WithoutDiskDialog } from "./vm-dialogs.tsx";
import { WorkerTable } from "./workers.tsx";

export function CreateButton({ label = "Create VM" }: { label?: string }) {
  const { open } = useShell();
  return (
    <ChangeButton class="main" onClick={() => open(<CreateDialog />)}>
      {label}
    </ChangeButton>
  );
}

export function Overview({ page }: { page: OverviewPage }) {
  const { headline, lead, hasVms, needs, workers, moreWorkers, lately } = page;
  return (
    <>
      <div class="head">
        <div>
          <h1>{headline}</h1>
          <p class="lead">
            <Prose text={lead} />
          </p>
        </div>
        {hasVms && <CreateButton />}
      </div>
      {needs.length > 0 && (
        <ul class="needs" aria-label="What needs attention">
          {needs.map((need) => (
            <NeedItem need={need} />
          ))}
        </ul>
      )}
      {hasVms ? (
        <>
          <section hidden={workers.length === 0}>
            <WorkerTable workers={workers} />
            {moreWorkers > 0 && (
              <p class="note">
                <a href="/workers">{moreWorkers} more workers</a>
              </p>
            )}
          </section>
          <section>
            <Heading title="Lately">
              <a href="/timeline">Timeline</a>
            </Heading>
            <Lanes timeline={lately} label="Latest events" />
          </section>
        </>
      ) : (
        <>
          <section>
            <CreateButton label="Create the first VM" />
          </section>
          <section>
            <h2>Or in a terminal</h2>
            <Command words={["vm", "create", "web", "--wait"]} />
          </section>
        </>
      )}
    </>
  );
}

function NeedItem({ need: { tone, text, advice, link, withoutDisk } }: { need: Need }) {
  const { open } = useShell();
  return (
    <li>
      <span class={`state ${tone}`} />
      <div>
        <p>
          <Said text={text} />
        </p>
        {advice && (
          <p>
            <Prose text={advice} />
          </p>
        )}
      </div>
      {withoutDisk === undefined ? (
        link && (
          <a class="button small" href={link.href}>
            {link.label}
          </a>
        )
      ) : (
        <ChangeButton class="small" onClick={() => open(<WithoutDiskDialog {...withoutDisk} />)}>
          Start without disk…
        </ChangeButton>
      )}
    </li>
  );
}
