/** The page layout: top bar, notice, current view, time rail and dialogs. */
import type { FunctionComponent } from 'preact';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { isVoterOnly, mustLogIn } from '../api/request.ts';
import { healthText } from '../parts/health-text.ts';
import { AskedQuestion } from '../parts/question.tsx';
import { Textures } from '../parts/squares.tsx';
import { isFresh, isMoving, isOutdated, overview, time } from '../state/shown.ts';
import { route, type View } from '../state/route.ts';
import { Agents } from '../views/agents/agents.tsx';
import { Elections } from '../views/elections/elections.tsx';
import { Events } from '../views/events/events.tsx';
import { shownHeadline } from '../views/overview/shown-headline.ts';
import { OverviewPage } from '../views/overview/overview.tsx';
import { Tasks } from '../views/tasks/tasks.tsx';
import { Votes } from '../views/votes/votes.tsx';
import { Bar } from './bar.tsx';
import { opened } from './dialogs.ts';
import { Find } from './find.tsx';
import { Login } from './login.tsx';
import { Notice } from './notice.tsx';
import { VoterPage } from './voter-page.tsx';
import { Rail } from './rail.tsx';
import { Dialog } from './dialog.tsx';
import { keysShown } from './keys.ts';
import { signal } from '@preact/signals';
import { Nothing } from '../parts/nothing.tsx';
import { restores } from '../state/live.ts';

const pages: Readonly<Record<View, FunctionComponent>> = {
  overview: OverviewPage,
  tasks: Tasks,
  failures: lazyView(async () => (await import('../views/failures/failures.tsx')).Failures),
  actors: lazyView(async () => (await import('../views/actors/actors.tsx')).Actors),
  fleet: lazyView(async () => (await import('../views/fleet/fleet.tsx')).FleetPage),
  agents: Agents,
  schedules: lazyView(async () => (await import('../views/schedules/schedules.tsx')).Schedules),
  limits: lazyView(async () => (await import('../views/schedules/schedules.tsx')).Limits),
  votes: Votes,
  elections: Elections,
  events: Events,
  machines: lazyView(async () => (await import('../views/machines/machines.tsx')).Machines),
  storage: lazyView(async () => (await import('../views/storage/storage.tsx')).Storage),
  settings: lazyView(async () => (await import('../views/settings/settings.tsx')).Settings),
  types: lazyView(async () => (await import('../views/types/type-page.tsx')).TypePage),
};

export function Page() {
  const { view } = route.value;
  // A fleet that nobody has joined has nothing to list, so every view except the charts shows how to start.
  const Shown = pages[isFresh.value && view !== 'machines' ? 'overview' : view];
  const status = overview.value?.status;
  useLayoutEffect(() => document.querySelector('main')?.scrollTo({ top: 0 }), [view]);
  // The login shows no data, and its button would look disabled in the colours of a stale page.
  const shownTime = mustLogIn.value === true ? 'live' : time.value;
  useEffect(() => {
    document.documentElement.dataset['time'] = shownTime;
  }, [shownTime]);
  useEffect(() => {
    document.documentElement.toggleAttribute('data-moving', isMoving.value);
  }, [isMoving.value]);
  const fleet = mustLogIn.value === true ? null : overview.value;
  const title = fleet === null ? 'Conclave' : `${fleet.status.fleet}: ${shownHeadline(fleet).brief}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  if (mustLogIn.value === true) return <Login />;
  if (isVoterOnly.value) return <VoterPage />;
  const isMet = mustLogIn.value === false || time.value === 'stale';
  return (
    <>
      <Textures />
      <Bar />
      <Notice />
      <main tabIndex={-1}>{isMet && <Shown key={restores.value} />}</main>
      <Rail />
      <AskedQuestion />
      {opened.value === 'find' && <Find />}
      {opened.value === 'keys' && <KeyList />}
      <p class="sr" aria-live="polite">
        {status === undefined || (isOutdated.value && time.value !== 'past')
          ? ''
          : `${healthText(status)}, ${status.leader === null ? 'no leader' : `${status.leader} leads`}`}
      </p>
    </>
  );
}

/** The list of keyboard shortcuts, opened with `?`. */
function KeyList() {
  return (
    <Dialog name="Keyboard shortcuts">
      {keysShown.map(([title, keys]) => (
        <section key={title} class="region">
          <h2>{title}</h2>
          <dl class="key-list">
            {keys.map(([names, meaning]) => (
              <div key={names}>
                <dt>
                  {names.split(' ').map((name) => (
                    <kbd key={name}>{name}</kbd>
                  ))}
                </dt>
                <dd>{meaning}</dd>
              </div>
            ))}
          </dl>
        </section>
      ))}
    </Dialog>
  );
}

/** Loads a view's code when it is first shown, which keeps it out of the first page load. */
function lazyView(load: () => Promise<FunctionComponent>): FunctionComponent {
  const view = signal<FunctionComponent | null>(null);
  const problem = signal<string | null>(null);
  return function Lazy() {
    useEffect(() => {
      load().then(
        (loaded) => (view.value = loaded),
        // The server is unreachable, or has been upgraded and has other files now.
        () => (problem.value = 'This view could not be loaded. Reload the page.'),
      );
    }, []);
    const View = view.value;
    return View === null ? <Nothing class="region" isKnown={false} problem={problem.value} /> : <View />;
  };
}
