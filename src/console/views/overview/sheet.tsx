/** The frame of the overview and of the fleet's map. Its sidebar has the pauses, the open votes and recent events. */
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Overview } from '../../api/shapes.ts';
import { Ghost } from '../../parts/ghost.tsx';
import { history } from '../../state/history.ts';
import { isFresh, overview, pastProblem, time } from '../../state/shown.ts';
import { ElectionButton } from './election-button.tsx';
import { EntryAside } from './entry-aside.tsx';
import { Fresh } from './fresh.tsx';
import { News, type Story } from './news.tsx';
import { VoteRegion } from './vote-region.tsx';
import { hrefOf } from '../../state/route.ts';
import { Icon } from '../../parts/icon.tsx';
import { PauseButton, pauseText, type Pause } from '../../parts/pausing.tsx';
import { count, clockWithMs } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { Command } from '../../parts/command.tsx';

const NEWS_MAX = 20;

export function Sheet({ children }: { readonly children: ComponentChildren }) {
  const fleet = overview.value;
  const [isHeld, hold] = useState(false);
  if (pastProblem.value !== null) return <Gone problem={pastProblem.value} />;
  if (fleet === null) return time.value === 'stale' ? <Unheard /> : null;
  if (isFresh.value) return <Fresh name={fleet.status.fleet} />;
  return (
    <div class={`sheet fleet ${fleet.status.has_leader ? '' : 'nobody'}`}>
      <div>{children}</div>
      <aside onPointerEnter={() => hold(true)} onPointerLeave={() => hold(false)}>
        {fleet.is_past ? <Then fleet={fleet} /> : <Now fleet={fleet} isHeld={isHeld} />}
      </aside>
    </div>
  );
}

/** Derives news from the ledger summary, for the past and for a newly started server that has no news yet. It counts no later failure. */
function momentsAsNews(until = Infinity): readonly Story[] {
  const moments = history.value?.moments ?? [];
  return moments
    .filter(({ sequence }) => sequence <= until)
    .slice(-NEWS_MAX)
    .reverse()
    .map((line) => {
      const { text, folded } = line;
      return {
        ...line,
        text: folded !== undefined && folded.last > until ? folded.uncounted : text,
        steps: [],
      };
    });
}

/** Placeholder while the server has never answered. The notice above explains why. */
function Unheard() {
  return (
    <div class="fresh">
      <Ghost />
    </div>
  );
}

function Then({ fleet: { sequence, status } }: { readonly fleet: Overview }) {
  return (
    <>
      <EntryAside sequence={sequence} />
      <Pauses of={status.pauses} />
      <News title="Earlier events" news={momentsAsNews(sequence - 1)} />
    </>
  );
}

/** `isHeld`: the pointer is over the sidebar, so nothing above the votes may appear or disappear. */
function Now({ fleet, isHeld }: { readonly fleet: Overview; readonly isHeld: boolean }) {
  const votes = useInPlace(fleet.votes, ({ id }) => id, isHeld);
  const latest = useRef(fleet);
  if (!isHeld || votes.length === 0) latest.current = fleet;
  const above = latest.current;
  return (
    <>
      {!above.status.has_leader && <Vacancy fleet={above} />}
      <Pauses of={above.status.pauses} />
      {votes.map((vote) => (
        <VoteRegion key={vote.id} vote={vote} />
      ))}
      <News news={fleet.news.length > 0 ? fleet.news : momentsAsNews()} losses={fleet.losses} />
    </>
  );
}

/** Shown when the requested entry has been purged or does not exist yet. */
function Gone({ problem }: { readonly problem: string }) {
  const oldest = history.value?.oldest ?? null;
  return (
    <div class="fresh">
      <h1>This point in time is not available</h1>
      <p class="dim">{problem}</p>
      <p class="pair">
        {oldest !== null && (
          <a class="button" href={hrefOf({ view: 'overview', at: oldest.sequence })}>
            Go to the oldest retained entry
          </a>
        )}
        <a class="button main" href={hrefOf({ view: 'overview', at: null })}>
          Back to now
        </a>
      </p>
    </div>
  );
}

/**
 * Keeps cards with buttons from moving under the pointer.
 * Items keep their order, and new ones are appended. While `isHeld`, items that have left keep their place too.
 */
function useInPlace<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  isHeld: boolean,
): readonly Item[] {
  const shown = useRef(new Map<string, Item>());
  const keys = new Set(items.map(keyOf));
  if (!isHeld) for (const key of shown.current.keys()) if (!keys.has(key)) shown.current.delete(key);
  for (const item of items) shown.current.set(keyOf(item), item);
  return [...shown.current.values()];
}

// Paused work, with a button to resume each pause.

/** Number of pauses listed. The limits view shows all. */
const PAUSES_SHOWN = 5;

function Pauses({ of }: { readonly of: readonly Pause[] }) {
  if (of.length === 0) return null;
  const shown = of.slice(0, PAUSES_SHOWN);
  return (
    <section class="region">
      <header>
        <h2>{time.value === 'past' ? 'Was paused' : 'Paused'}</h2>
        <a href={hrefOf({ view: 'limits' })}>Limits and pauses</a>
      </header>
      <ol class="list">
        {shown.map((pause) => (
          <Paused key={pause.name} pause={pause} />
        ))}
      </ol>
      {of.length > shown.length && <p class="dim">and {count(of.length - shown.length)} more</p>}
    </section>
  );
}

function Paused({ pause }: { readonly pause: Pause }) {
  return (
    <li>
      <Icon of="pause" />
      <p>
        {pause.name === '*' ? 'All work' : pause.name}
        <small>{pauseText(pause, ledgerNow.value)}</small>
      </p>
      <PauseButton name={pause.name} isPaused />
    </li>
  );
}

/** Shown while there is no leader: the election's progress, and what to do if it stalls. */
function Vacancy({ fleet }: { readonly fleet: Overview }) {
  const { election, status } = fleet;
  return (
    <>
      {election !== null && (
        <section class="region">
          <header>
            <h2>Election</h2>
            <span>term {status.term + 1}</span>
          </header>
          <ol class="steps plain">
            {election.steps.map(({ at, text, detail }, index) => (
              <li key={text} class={index === election.steps.length - 1 ? 'last' : undefined}>
                <time>{clockWithMs(at)}</time>
                <p>
                  {text}
                  {detail !== null && <small>{detail}</small>}
                </p>
              </li>
            ))}
          </ol>
        </section>
      )}
      <section class="region">
        <header>
          <h2>If this persists</h2>
        </header>
        <p>
          {status.agents.alive === 0 &&
            'No agent is responding. The first electable agent to start becomes the leader. '}
          Check the NATS server and the ledger:
        </p>
        <Command line="conclave doctor" />
        <p class="pair">
          <ElectionButton fleet={fleet} />
        </p>
      </section>
    </>
  );
}
