/** The events view, newest first. Opening an event pauses the list. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { colourOf, glyphOf } from '../../parts/event-glyph.ts';
import { Chips, Search } from '../../parts/filters.tsx';
import { Icon } from '../../parts/icon.tsx';
import { LongList, type Column } from '../../parts/long-list.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { Heap } from '../../parts/squares.tsx';
import { clock, clockWithMs, count, plural, span, duration, zone } from '../../parts/wording.ts';
import { go, hrefOf, route } from '../../state/route.ts';
import { isOutdated, shownAt, time } from '../../state/shown.ts';
import { EventPanel } from './event-panel.tsx';
import { useHappenings } from './follower.ts';
import {
  fits,
  foldWords,
  isBefore,
  sumOf,
  withRoutine,
  type Folded,
  type Repeats,
  type Row,
} from './rows.ts';
import { withoutRepeats } from './repeats.ts';
import { useSearched, type Searched } from './searched.ts';
import { LineDetail, useVoteSubjects, voteIn } from './vote-subjects.tsx';
import { zoneText } from '../../../lib/parse/local-time.ts';
import { rangeAround } from '../../../wire/views/landmarks.ts';
import { errorIn, isOfVote } from '../../../wire/views/repeated-errors.ts';
import { ledgerNow } from '../../state/live.ts';

const choices = [
  { value: '', name: 'All' },
  { value: 'incident', name: 'Incidents' },
  { value: 'needy', name: 'Needs attention' },
  { value: 'task', name: 'Tasks' },
  { value: 'agent', name: 'Agents' },
  { value: 'leader', name: 'Leaders' },
  { value: 'vote', name: 'Votes' },
];

const columns: readonly Column<Row>[] = [
  {
    head: 'Time',
    width: 128,
    cell: ({ line, folded }) => <time>{timeText(line?.at ?? folded?.to ?? 0)}</time>,
  },
  {
    head: 'Event',
    width: 368,
    cell: ({ line, folded }) =>
      line === null ? (
        folded !== null && <Heap total={foldWords(folded).number} rows={3} columns={75} />
      ) : (
        <>
          <Icon of={glyphOf(line)} tone={colourOf(line)} />{' '}
          {line.tone === 'bad' || line.tone === 'warn' ? <b>{line.text}</b> : line.text}
        </>
      ),
  },
  {
    head: 'Details',
    cell: ({ line, folded, repeats }) => {
      if (folded !== null) return <Counts of={folded} />;
      if (line === null || repeats === undefined) return line && <LineDetail line={line} />;
      return (
        <>
          <b>{repeatsText(repeats, isOfVote(line))}</b> {errorIn(line)}
        </>
      );
    },
  },
  {
    head: 'Ledger entry',
    width: 136,
    isNumber: true,
    cell: ({ line, folded }) => <span class="dim">{count(line?.sequence ?? folded?.sequence ?? 0)}</span>,
  },
];

/** On another day, the date takes the place of the milliseconds. */
function timeText(at: number): string {
  const text = clock(at, shownAt.peek());
  return text.includes(' ') ? text : clockWithMs(at);
}

function repeatsText({ count: times, tasks, since, isPartial }: Repeats, areVotes: boolean): string {
  const where = tasks === 1 ? '' : ` in ${count(tasks)} tasks`;
  const text = `${areVotes ? 'votes' : `times${where}`} since ${clock(since, shownAt.peek())}`;
  return isPartial ? `${count(times)}+ ${text} or earlier:` : `${count(times)} ${text}:`;
}

/** The tooltip has the full counts. */
function Counts({ of }: { readonly of: Folded }) {
  const all = of.kinds.map(
    ({ kind, type, number }) => `${count(number)} ${kind}${type === null ? '' : ` ${type}`}`,
  );
  const { what, types } = foldWords(of);
  const text = `${of.isPartial === true ? 'at least ' : ''}${what} within ${span(Math.max(1_000, of.to - of.from))}`;
  return <span title={all.join('\n')}>{types === '' ? text : `${text}; ${types}`}</span>;
}

const idOf = ({ id }: Row): string => id;

/** Older entries load when this few rows remain below the visible ones. */
const AHEAD = 40;
/** Rows that are loaded before the user scrolls. */
const UNSCROLLED_MAX = 5_000;

export function Events() {
  const { id, filter } = route.value;
  const { kind = '', text = '', around = '' } = filter;
  const happenings = useHappenings();
  const all = happenings.rows.value;
  const { rows, pausedAt, pause } = usePause(all);
  const searched = useSearched({ kind, text }, around);
  const { data, isActive, hasRoutine } = searched;
  const isComplete = isActive ? data?.total === data?.items.length : happenings.isComplete.value;
  const shown = useMemo(() => {
    const live = hasRoutine ? rows.filter((row) => fits(row, { kind, text })) : [];
    const found = data?.items.map(({ id: key, line }) => ({ id: key, line, folded: null })) ?? [];
    const matching = (isActive ? withRoutine(found, live) : live).toReversed();
    // A search lists every occurrence.
    return text === '' ? withoutRepeats(matching, isComplete) : matching;
  }, [rows, kind, text, data, isActive, hasRoutine, isComplete]);
  useVoteSubjects(shown.some(({ line }) => voteIn(line) !== null));
  const see = (first: number, last: number): void => {
    // Repeats add no rows, so a list that they keep short would load the whole ledger.
    const mayLoad = first > 0 || all.length < UNSCROLLED_MAX;
    if (!isActive && mayLoad && last > shown.length - AHEAD) void happenings.readOlder();
  };
  // The loaded entries have nothing to show, so look further back.
  useEffect(() => {
    if (!isActive && shown.length === 0) void happenings.readOlder();
  }, [shown, happenings, isActive]);
  return (
    <div class="sheet listing tasks">
      <div class="events">
        <h1 class="sr">Events</h1>
        <div class="filters">
          <Search placeholder="Search events" />
          <Search placeholder="Time: 18:36" of="around" name="Time" glyph="past" />
          {time.value !== 'past' && hasRoutine && <PauseButton isPaused={pausedAt !== null} pause={pause} />}
        </div>
        <Chips name="Kind" field="kind" choices={choices} />
        <SearchNote of={searched} />
        {hasRoutine && (
          <Notice
            pausedAt={pausedAt}
            unseen={sumOf(all) - sumOf(rows)}
            perSecond={happenings.perSecond.value}
          />
        )}
        {shown.length === 0 ? (
          <Nothing
            class="none"
            isKnown={isActive ? data !== null : happenings.isComplete.value}
            problem={
              isActive
                ? searched.problem
                : (happenings.problem.value ?? (isOutdated.value ? 'The events cannot be loaded now.' : null))
            }
          >
            No matching events.{' '}
            {(kind !== '' || isActive) && (
              <a class="accent" href={hrefOf({ view: 'events' })}>
                Show all
              </a>
            )}
          </Nothing>
        ) : (
          <LongList
            key={`${kind} ${text} ${around}`}
            name="Events"
            rows={shown}
            keyOf={idOf}
            columns={columns}
            open={id}
            isSteady
            onOpen={(row) => row.line !== null && go({ id: row.id })}
            onSee={see}
          />
        )}
      </div>
      {id !== null && (
        <EventPanel key={id} id={id} known={shown.find((row) => row.id === id)?.line ?? null} />
      )}
    </div>
  );
}

interface Pause {
  /** The rows up to the pause. */
  readonly rows: readonly Row[];
  /** When the list was paused, or null. */
  readonly pausedAt: number | null;
  readonly pause: (isPaused: boolean) => void;
}

/** The list is paused by the button, or while an event is open. */
function usePause(all: readonly Row[]): Pause {
  const [isHeld, hold] = useState(false);
  const paused = useRef<{ readonly at: number; readonly newest: Row } | null>(null);
  const isPaused = isHeld || route.value.id !== null;
  const newest = all.at(-1);
  if (!isPaused) paused.current = null;
  else if (paused.current === null && newest !== undefined) paused.current = { at: shownAt.peek(), newest };
  const until = paused.current;
  const rows = useMemo(
    () => (until === null ? all : all.filter((row) => !isBefore(until.newest, row))),
    [all, until],
  );
  return {
    rows,
    pausedAt: until?.at ?? null,
    pause: (isWanted) => {
      hold(isWanted);
      if (!isWanted) go({ id: null });
    },
  };
}

function PauseButton({ isPaused, pause }: { readonly isPaused: boolean; readonly pause: Pause['pause'] }) {
  return (
    <button class={`button ${isPaused ? 'main' : ''}`} onClick={() => pause(!isPaused)}>
      <Icon of={isPaused ? 'running' : 'pause'} />
      {isPaused ? 'Resume list' : 'Pause list'}
    </button>
  );
}

interface NoticeProps {
  readonly pausedAt: number | null;
  readonly unseen: number;
  readonly perSecond: number;
}

const FOLDED_ABOVE = 20;

function Notice({ pausedAt, unseen, perSecond }: NoticeProps) {
  const isFolded = perSecond > FOLDED_ABOVE;
  if (time.value === 'past' || (pausedAt === null && !isFolded)) return null;
  return (
    <p class="sampled" role="status">
      {pausedAt !== null && (
        <>
          <Icon of="pause" />
          <b>Paused at {clock(pausedAt, pausedAt)}</b>{' '}
          {unseen === 0 ? 'No new events' : plural(unseen, 'new event')}.{' '}
        </>
      )}
      {isFolded && (
        <span>
          {count(perSecond)} events per second. Routine events are grouped, with one square per task.
        </span>
      )}
    </p>
  );
}

/** Says which times a search of the events covers, and in which zone. */
function SearchNote({ of: { time, data, isActive } }: { readonly of: Searched }) {
  if (time?.ok === false)
    return (
      <p class="sampled" role="status">
        The time {time.message}.
      </p>
    );
  if (!isActive) return null;
  const now = ledgerNow.peek();
  const range = time === null ? null : rangeAround(time.value);
  const completeSince = data?.complete_since ?? 0;
  const downMs = data?.downtime.total_ms ?? 0;
  return (
    <p class="sampled" role="status">
      {range === null ? (
        'Times are in '
      ) : (
        <b>{`${clock(range.since, now)} to ${clock(range.until, now)}, `}</b>
      )}
      {zoneText(range?.since ?? now, zone)}.{' '}
      <span>
        {range !== null && downMs > 0 && `The fleet was down for ${duration(downMs)}. `}
        {range !== null && 'Routine task events are left out. '}
        {data !== null &&
          data.total > data.items.length &&
          `Showing the latest ${count(data.items.length)} of ${count(data.total)}; enter a time for earlier ones. `}
        {completeSince > (range?.since ?? 0) &&
          `Before ${clock(completeSince, now)}, only elections, deaths, pauses, outages and restores are known.`}
      </span>
    </p>
  );
}
