/** The top bar of every view: navigation, fleet health and leader. */
import { isAllPaused } from '../parts/health-text.ts';
import { Icon, type Glyph } from '../parts/icon.tsx';
import { count } from '../parts/wording.ts';
import { hrefOf, route, type View } from '../state/route.ts';
import { isFresh, overview, time } from '../state/shown.ts';
import type { Status } from '../api/shapes.ts';
import { opened } from './dialogs.ts';
import { changeTheme } from './theme.ts';
import { useActing } from '../parts/acting.ts';
import { logOut, session } from '../state/session.ts';

/** The page of a type has no tab. */
const names: Readonly<Record<Exclude<View, 'types'>, string>> = {
  overview: 'Overview',
  tasks: 'Tasks',
  failures: 'Failures',
  agents: 'Agents',
  schedules: 'Schedules',
  limits: 'Limits',
  votes: 'Votes',
  elections: 'Elections',
  events: 'Events',
  machines: 'Statecharts',
  storage: 'Storage',
};

const health: Readonly<
  Record<Status['health'], { readonly glyph: Glyph; readonly tone: string; readonly word: string }>
> = {
  healthy: { glyph: 'completed', tone: '', word: 'Healthy' },
  degraded: { glyph: 'attention', tone: 'warn', word: 'Degraded' },
  unhealthy: { glyph: 'attention', tone: 'bad', word: 'Unhealthy' },
};

const paused = { glyph: 'pause', tone: 'warn', word: 'Paused' } as const;

export function Bar() {
  const { view } = route.value;
  const status = overview.value?.status;
  return (
    <header class="bar">
      <a class="brand" href={hrefOf({ view: 'overview' })}>
        <Icon of="brand" tone="accent" />
        {status?.fleet ?? ''}
      </a>
      <nav class="views" aria-label="Views">
        {Object.entries(names).map(([each, name]) => (
          <a
            key={each}
            href={hrefOf({ view: each as View })}
            aria-current={each === view ? 'page' : undefined}
          >
            {name}
            <Count of={each as View} />
          </a>
        ))}
      </nav>
      <div class="state">
        {status !== undefined && view !== 'overview' && !isFresh.value && <Brief status={status} />}
        <button
          class="field find"
          aria-label="Find a task, a name, an agent, a time or a ledger entry"
          onClick={() => (opened.value = 'find')}
        >
          <Icon of="find" />
          <span>Find</span>
          <kbd>/</kbd>
        </button>
        <button class="button plain" aria-label="Switch between light and dark theme" onClick={changeTheme}>
          <Icon of="theme" />
        </button>
        <Who />
      </div>
    </header>
  );
}

/** The count on a view's tab: open tasks, failed tasks, agents or open votes. */
function Count({ of }: { readonly of: View }) {
  if (overview.value === null) return null;
  const { status, kinds } = overview.value;
  const isLarge = kinds.length > 0;
  const { by_status: tasks } = status.tasks;
  const numbers: Partial<Record<View, number>> = {
    tasks: status.tasks.total - tasks.completed - tasks.failed - tasks.cancelled,
    failures: tasks.failed,
    // Only for a fleet too large for the map to show each agent.
    agents: isLarge ? status.agents.total - status.agents.left : 0,
    votes: status.proposals.by_status.open,
  };
  const number = numbers[of] ?? 0;
  return number === 0 ? null : <small>{count(number)}</small>;
}

function Brief({ status }: { readonly status: Status }) {
  const { glyph, tone, word } = isAllPaused(status) ? paused : health[status.health];
  const isPast = time.value === 'past';
  return (
    <>
      <a class={tone} href={hrefOf({ view: 'overview' })}>
        <Icon of={glyph} />
        {isPast ? (
          <span>
            <span class="more">Was </span>
            <span class="word">{word.toLowerCase()}</span>
          </span>
        ) : (
          word
        )}
      </a>
      <a href={hrefOf({ view: 'elections' })}>
        <Icon of={status.leader === null ? 'none' : 'leader'} tone="accent" />
        <span>
          {status.leader ?? 'No leader'}
          <span class="more">
            {status.leader === null ? ' after ' : isPast ? ' led ' : ' leads '}
            <span class="dim">term {status.term}</span>
          </span>
        </span>
      </a>
    </>
  );
}

/** The logout button. Hidden if no user is logged in. */
function Who() {
  const { problem, act } = useActing();
  const name = session.value?.name ?? null;
  if (name === null) return null;
  return (
    <button
      class="button plain out"
      aria-label={`Log out ${name}`}
      title={problem ?? `Log out ${name}`}
      onClick={() => act(logOut)}
    >
      <Icon of="left" />
    </button>
  );
}
