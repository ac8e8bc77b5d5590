/**
 * Recent notable events, grouped into stories. A leader's death includes the election and the lost attempts, and forty agents
 * that join within seconds make one line, as does a repeated error. Routine events are omitted.
 */
import type { Entry, EventOf, LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { LineView } from '../../../wire/views/history.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import {
  errorIn,
  errorKeyOf,
  isOfVote,
  REPEAT_PAUSE_MS,
  REPEATS_MIN,
} from '../../../wire/views/repeated-errors.ts';
import { bulkLines, bulkText, isBulkKind, type BulkLine } from '../events/bulk-lines.ts';
import { lineOf, namesIn } from '../events/event-lines.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

export type StoryView = OverviewView['news'][number];

interface Story {
  line: LineView;
  /** The lines that make up the story. */
  readonly steps: LineView[];
  /** Number of events in the story. The earliest may have been dropped from `steps`. */
  lines: number;
  /** The agent whose death or silence the story is about, or null. */
  readonly lostAgent: string | null;
  /** Identifies its error. A story that others have joined has none. */
  errorKey?: string | null;
}

const STORIES_MAX = 20;
/** Stories about tasks, which would otherwise displace all others. */
const TASK_STORIES_MAX = 3;
const STEPS_MAX = 20;
/** Related events this close together join the same story. */
const TOGETHER_MS = 15_000;
/** By kind: the title for several such events, and the suffix to strip from one line to get its subject's name. */
const together: Readonly<Record<string, { readonly all: string; readonly one: string }>> = {
  'agent.joined': { all: 'agents joined', one: ' joined' },
  'agent.draining': { all: 'agents are draining', one: ' is draining' },
  'agent.left': { all: 'agents left', one: ' left' },
  'agent.died': { all: 'agents are dead', one: ' is dead' },
  'task.failed': { all: 'tasks failed', one: ' failed' },
};
const NAMED_MAX = 3;

export class News {
  /** The newest last. */
  #stories: Story[] = [];
  /** By agent: recently lost attempts, presumably due to its death, and the time of the latest. */
  readonly #lost = new Map<string, { readonly count: number; readonly at: number }>();

  /** `state`: after the entry. */
  add(entry: Entry, state: FleetState): void {
    const written = { entry, sequence: state.sequence };
    const names = namesIn(() => state);
    for (const event of entry.events) {
      if (event.type === 'task.attemptLost') this.#lose(event, entry.at, state);
      else if (event.type === 'erasure.advanced') this.#forgetGoneTasks(state);
      else if (isTold(event)) {
        const line = lineOf(event, written, names);
        if (event.type === 'broker.recovered') this.#addOutage(event, line);
        else if (line.tone !== 'plain') this.#tell(event, line, state);
      }
    }
    for (const bulk of bulkLines(entry, state)) this.#addBulk(bulk);
  }

  /** Call after a gap in the entries, since later events do not continue the stories so far. */
  clear(): void {
    this.#stories = [];
  }

  /** The newest first. */
  stories(): StoryView[] {
    return this.#stories.toReversed().map(({ line, steps }) => ({
      ...line,
      steps: steps.length > 1 && (line.about !== null || line.kind === 'broker.recovered') ? [...steps] : [],
    }));
  }

  /** In a quiet fleet, the story of a failure would keep a deleted task's name and error for ever. */
  #forgetGoneTasks(state: FleetState): void {
    const isGone = ({ about }: LineView): boolean =>
      about?.kind === 'task' && !isCold(state, about.id) && !state.tasks.has(about.id as TaskId);
    this.#stories = this.#stories.filter(({ steps }) => !steps.some(isGone));
  }

  #tell(event: LedgerEvent, line: LineView, state: FleetState): void {
    // The decision's line includes the proposal's title, so drop the line about its opening.
    if (event.type === 'proposal.decided')
      this.#stories = this.#stories.filter((each) => each.lines > 1 || !isOpening(each.line, event.id));
    const lostAgent = lostIn(event, state);
    const lines = [
      ...(event.type === 'term.started' && lostAgent !== null ? [vacancyOf(event, line, lostAgent)] : []),
      line,
      ...(event.type === 'member.died' ? this.#lossOf(event, line) : []),
    ];
    const story = this.#before(line, lostAgent);
    if (story === undefined) {
      this.#begin(this.#withRepeats({ line, steps: lines, lines: 1, lostAgent, errorKey: errorKeyOf(line) }));
      return;
    }
    delete story.errorKey;
    story.steps.push(...lines);
    story.steps.splice(0, story.steps.length - STEPS_MAX);
    story.lines += 1;
    story.line = titleOf(story, line);
  }

  /** If the new story repeats an error, it takes the place of the earlier ones, and counts them. */
  #withRepeats(story: Story): Story {
    const { line, errorKey } = story;
    if (errorKey === null) return story;
    const earlier = this.#stories.filter(
      (each) => each.errorKey === errorKey && line.at - each.line.at <= REPEAT_PAUSE_MS,
    );
    const lines = 1 + sumOf(earlier, (each) => each.lines);
    if (lines < REPEATS_MIN) return story;
    this.#stories = this.#stories.filter((each) => !earlier.includes(each));
    const detail = `${grouped(lines)} ${isOfVote(line) ? 'votes' : 'errors'} like this${line.detail === null ? '' : `: ${errorIn(line)}`}`;
    return { ...story, lines, line: { ...line, detail } };
  }

  #begin(story: Story): void {
    const stories = [...this.#stories, story];
    const { kind } = story.line;
    const dropped = kind.startsWith('task.')
      ? stories.filter(({ line }) => line.kind === kind).at(-TASK_STORIES_MAX - 1)
      : undefined;
    this.#stories = stories.filter((each) => each !== dropped).slice(-STORIES_MAX);
  }

  /** An election during the outage is part of its story, and is not blamed on the previous leader. */
  #addOutage({ since }: EventOf<'broker.recovered'>, line: LineView): void {
    const elections = this.#stories.filter(
      (each) => each.line.kind === 'leader.elected' && each.line.at > since,
    );
    this.#stories = this.#stories.filter((each) => !elections.includes(each));
    const first = { ...line, at: since, text: 'NATS stopped responding', detail: null };
    this.#begin({ line, steps: [first, ...elections.map((each) => each.line)], lines: 1, lostAgent: null });
  }

  /** A large request takes several entries. */
  #addBulk({ line, count }: BulkLine): void {
    const { kind, at, detail } = line;
    const story = this.#stories.findLast((each) => each.line.kind === kind);
    if (story?.line.detail === detail && at - story.line.at <= TOGETHER_MS && isBulkKind(kind)) {
      story.lines += count;
      story.line = { ...line, text: bulkText(kind, story.lines) };
    } else this.#begin({ line, steps: [line], lines: count, lostAgent: null });
  }

  /** The story that the line continues, if any. */
  #before({ kind, at }: LineView, lostAgent: string | null): Story | undefined {
    const recent = this.#stories.filter(({ steps }) => at - (steps.at(-1)?.at ?? 0) <= TOGETHER_MS);
    const ofAgent = lostAgent === null ? undefined : recent.find((each) => each.lostAgent === lostAgent);
    if (ofAgent !== undefined) return ofAgent;
    const last = recent.at(-1);
    return last?.line.kind === kind && together[kind] !== undefined ? last : undefined;
  }

  /** Counts a lost attempt. In the ledger, lost attempts precede their agent's death. */
  #lose({ id, attempt }: EventOf<'task.attemptLost'>, at: number, { tasks }: FleetState): void {
    const agent = tasks.get(id)?.attempts.find((each) => each.attempt === attempt)?.agent;
    if (agent === undefined) return;
    const before = this.#lost.get(agent);
    const isRecent = before !== undefined && at - before.at <= TOGETHER_MS;
    this.#lost.set(agent, { at, count: (isRecent ? before.count : 0) + 1 });
  }

  #lossOf({ id }: EventOf<'member.died'>, { sequence, at }: LineView): LineView[] {
    const lost = this.#lost.get(id);
    this.#lost.delete(id);
    if (lost === undefined || at - lost.at > TOGETHER_MS) return [];
    const text = lost.count === 1 ? '1 attempt was lost' : `${lost.count} attempts were lost`;
    return [{ sequence, at, kind: 'task.attemptLost', tone: 'warn', text, detail: null, about: null }];
  }
}

/** The line for the start of the time without a leader. */
function vacancyOf(
  { cause, vacancyMs }: EventOf<'term.started'>,
  { sequence, at }: LineView,
  agent: string,
): LineView {
  const text = `${agent} ${cause === 'leader.silent' ? 'stopped responding' : 'disconnected'}`;
  const about = { kind: 'agent', id: agent } as const;
  return { sequence, at: at - vacancyMs, kind: 'leader.lost', tone: 'bad', text, detail: null, about };
}

function isOpening({ kind, about }: LineView, proposal: string): boolean {
  return kind === 'proposal.opened' && about?.id === proposal;
}

function isTold({ type }: LedgerEvent): boolean {
  return type === 'task.failed' || !/^(task|attempt|request|ballot)/.test(type);
}

/** The agent that the event reports lost: one that died, or a leader whose term ended without a handover. */
function lostIn(event: LedgerEvent, { previousLeader }: FleetState): string | null {
  if (event.type === 'member.died') return event.id;
  const isLoss =
    event.type === 'term.started' && (event.cause === 'leader.gone' || event.cause === 'leader.silent');
  return isLoss ? (previousLeader?.id ?? null) : null;
}

/** The title of a story after `line` was added to it. */
function titleOf({ steps, lines }: Story, line: LineView): LineView {
  const has = (kind: string): boolean => steps.some((each) => each.kind === kind);
  if (has('leader.elected'))
    return has('agent.died') ? { ...line, text: 'The leader died', detail: null } : line;
  const { all = 'more', one = '' } = together[line.kind] ?? {};
  const names = steps.filter(({ kind }) => kind === line.kind).map(({ text }) => text.replace(one, ''));
  // Tasks without a target have the same name.
  const distinct = [...new Set(names)];
  const shown = distinct.slice(-NAMED_MAX);
  const rest = distinct.length < names.length && distinct.length <= NAMED_MAX ? 0 : lines - shown.length;
  const others = rest > 0 ? [`and ${grouped(rest)} more`] : [];
  return { ...line, text: `${grouped(lines)} ${all}`, detail: [...shown, ...others].join(', '), about: null };
}

/** `10,000` */
function grouped(number: number): string {
  return number.toLocaleString('en');
}
