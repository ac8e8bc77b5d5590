/**
 * What mattered lately, as stories: what belongs together is one of them. A leader's death has the election and the lost
 * attempts in it; of forty agents that join within seconds there is one line. What happens all the time is not told.
 */
import type { Entry, EventOf, LedgerEvent } from '../../../domain/model/events.ts';
import type { FleetState } from '../../../domain/model/state.ts';
import type { LineView } from '../../../wire/history.ts';
import type { OverviewView } from '../../../wire/overview.ts';
import { lineOf, namesIn } from '../event-lines.ts';

export type StoryView = OverviewView['news'][number];

interface Story {
  line: LineView;
  /** The lines that the story is made of; one at first. */
  readonly steps: LineView[];
  /** How many lines were told of it; the first of them may not be in `steps` any more. */
  lines: number;
  /** Whose death it tells of, or of whose silence; null: of none. */
  readonly lostAgent: string | null;
}

const STORIES_MAX = 20;
const STEPS_MAX = 20;
/** What follows within this time belongs to what was before. */
const TOGETHER_MS = 15_000;
/** How several of a kind are told, and one of them: whose name stands before it. */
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
  /** By agent: attempts that ended with it, as it seems, and when the last one did. */
  readonly #lost = new Map<string, { readonly count: number; readonly at: number }>();

  /** `state`: after the entry. */
  add(entry: Entry, state: FleetState): void {
    const written = { entry, sequence: state.sequence };
    const names = namesIn(() => state);
    for (const event of entry.events) {
      if (event.type === 'task.attemptLost') this.#lose(event, entry.at, state);
      else if (isTold(event)) {
        const line = lineOf(event, written, names);
        if (line.tone !== 'plain') this.#tell(event, line, state);
      }
    }
  }

  /** Entries are missing: what comes next does not follow from what was told. */
  clear(): void {
    this.#stories = [];
  }

  /** The newest first. */
  stories(): StoryView[] {
    return this.#stories.toReversed().map(({ line, steps }) => ({
      ...line,
      steps: steps.length > 1 && line.about !== null ? [...steps] : [],
    }));
  }

  #tell(event: LedgerEvent, line: LineView, state: FleetState): void {
    // What was decided says what was asked.
    if (event.type === 'proposal.decided')
      this.#stories = this.#stories.filter((each) => !isOpening(each.line, event.id));
    const lostAgent = lostIn(event, state);
    const lines = [
      ...(event.type === 'term.started' && lostAgent !== null ? [vacancyOf(event, line, lostAgent)] : []),
      line,
      ...(event.type === 'member.died' ? this.#lossOf(event, line) : []),
    ];
    const story = this.#before(line, lostAgent);
    if (story === undefined) {
      this.#stories.push({ line, steps: lines, lines: 1, lostAgent });
      this.#stories = this.#stories.slice(-STORIES_MAX);
      return;
    }
    story.steps.push(...lines);
    story.steps.splice(0, story.steps.length - STEPS_MAX);
    story.lines += 1;
    story.line = titleOf(story, line);
  }

  /** What the line goes on with. */
  #before({ kind, at }: LineView, lostAgent: string | null): Story | undefined {
    const recent = this.#stories.filter(({ steps }) => at - (steps.at(-1)?.at ?? 0) <= TOGETHER_MS);
    const ofAgent = lostAgent === null ? undefined : recent.find((each) => each.lostAgent === lostAgent);
    if (ofAgent !== undefined) return ofAgent;
    const last = recent.at(-1);
    return last?.line.kind === kind && together[kind] !== undefined ? last : undefined;
  }

  /** Attempts are lost first, then their agent is dead. */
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
    const text = lost.count === 1 ? 'an attempt was lost' : `${lost.count} attempts were lost`;
    return [{ sequence, at, kind: 'task.attemptLost', tone: 'warn', text, detail: null, about: null }];
  }
}

/** When nobody led any more. */
function vacancyOf(
  { cause, vacancyMs }: EventOf<'term.started'>,
  { sequence, at }: LineView,
  agent: string,
): LineView {
  const text = `${agent} is ${cause === 'leader.silent' ? 'silent' : 'gone'}`;
  const about = { kind: 'agent', id: agent } as const;
  return { sequence, at: at - vacancyMs, kind: 'leader.lost', tone: 'bad', text, detail: null, about };
}

function isOpening({ kind, about }: LineView, proposal: string): boolean {
  return kind === 'proposal.opened' && about?.id === proposal;
}

function isTold({ type }: LedgerEvent): boolean {
  return type === 'task.failed' || !/^(task|attempt|request|ballot)/.test(type);
}

/** The agent whose end this tells of: its own, or that of its term without a handover. */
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
  const names = steps
    .filter(({ kind }) => kind === line.kind)
    .slice(-NAMED_MAX)
    .map(({ text }) => text.replace(one, ''));
  const others = lines > names.length ? [`and ${grouped(lines - names.length)} more`] : [];
  return { ...line, text: `${grouped(lines)} ${all}`, detail: [...names, ...others].join(', '), about: null };
}

/** `10,000` */
function grouped(number: number): string {
  return number.toLocaleString('en');
}
