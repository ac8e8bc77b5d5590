/** Packs a cold task as the JSON text of its snapshot row, of which it keeps only the difference from the row of a similar task. */
import { getOrMake } from '../../lib/get-or-make.ts';
import { isResting } from '../base/bytes.ts';
import { FORMAT_LATEST } from '../base/format-numbers.ts';
import { PackedTask, type TaskShape, type Traits } from '../base/task-store.ts';
import { currentAttempt, type Task } from '../base/state.ts';
import { ownExpiryOf } from '../tasks/expiry.ts';
import { taskIn, taskRow } from './snapshot-rows.ts';
import { neededVersion } from '../versions/task-versions.ts';
import { FIRST_VERSION } from '../versions/versions.ts';
import { keptUntil } from '../retention/decide-drops.ts';
import { enteredAtOf, isRun } from '../workflows/runs.ts';

/** Counts are stored as one character from here on, which is never a comma. */
const ZERO = 48;
/** Keeps those characters below the surrogates. */
const ROW_LENGTH_MAX = 32_768;
const SHAPES_MAX = 10_000;

const none: readonly string[] = [];

export function traitsOf(task: Task): Traits {
  const { spec, status, durable } = task;
  const agent = currentAttempt(task)?.agent ?? null;
  return {
    type: spec.type,
    status,
    agent,
    states: durable?.states ?? none,
    capabilities: spec.requiredCapabilities,
  };
}

export class TaskPacker {
  readonly #models = new Map<string, readonly string[]>();
  readonly #shapes = new Map<string, TaskShape>();

  /** Null if the task must remain an object. */
  pack(task: Task): PackedTask | null {
    const { spec, status, durable, endedAt } = task;
    // The timers of these depend on more than the task.
    if (!isResting(task) || (endedAt === null && (spec.tick ?? durable?.cleanup) !== undefined)) return null;
    const row = JSON.stringify(taskRow(task, FORMAT_LATEST));
    if (row.length > ROW_LENGTH_MAX) return null;
    if (this.#shapes.size >= SHAPES_MAX) for (const table of [this.#shapes, this.#models]) table.clear();
    const [timer, timerAt] = timerOf(task);
    const { ordinal, submittedAt } = task;
    const own = {
      id: spec.id,
      name: spec.options?.name ?? null,
      submittedAt,
      enteredAt: enteredAtOf(task),
      timerAt,
    };
    const tokens = markedIn(own)
      .reduce((text, [value, mark]) => text.replaceAll(value, mark), row)
      .split(',');
    const common = {
      ...traitsOf(task),
      isRun: isRun(task),
      hasOrigin: (spec.parent ?? spec.tick) !== undefined,
      isVersioned: neededVersion(task) > FIRST_VERSION,
      timer,
    };
    const shape = getOrMake(this.#shapes, JSON.stringify([common, tokens.length]), () => ({
      ...common,
      model: getOrMake(this.#models, `${spec.type} ${status} ${tokens.length}`, () => tokens),
    }));
    return new PackedTask({ ...own, ordinal, shape, difference: differenceOf(tokens, shape.model) });
  }
}

/** As `timers.ts` derives it. */
function timerOf(task: Task): [TaskShape['timer'], number | null] {
  if (task.endedAt !== null) return ['task.drop', keptUntil(task)];
  const expiry = ownExpiryOf(task);
  return expiry !== null && expiry <= (task.dueAt ?? Infinity)
    ? ['task.expiry', expiry]
    : ['task.due', task.dueAt];
}

/** A new object each time. */
export function unpackTask(packed: PackedTask): Task {
  const { shape, difference } = packed;
  const tokens = [...shape.model];
  let place = -1;
  for (let at = 0; at < difference.length;) {
    const end = difference.indexOf(',', at);
    place += 1 + difference.charCodeAt(at) - ZERO;
    const common = difference.charCodeAt(at + 1) - ZERO;
    tokens[place] = (tokens[place] as string).slice(0, common) + difference.slice(at + 2, end);
    at = end + 1;
  }
  const row = markedIn(packed).reduce(
    (text, [value, mark]) => text.replaceAll(mark, () => value),
    tokens.join(','),
  );
  return taskIn(JSON.parse(row), FORMAT_LATEST);
}

/** The texts of the fields beside the row, each with the control character that stands for it there. JSON has none of those. */
function markedIn(
  task: Pick<PackedTask, 'id' | 'name' | 'submittedAt' | 'enteredAt' | 'timerAt'>,
): [string, string][] {
  return [task.id, task.name, task.submittedAt, task.enteredAt, task.timerAt].flatMap((value, i) =>
    value === null ? [] : [[JSON.stringify(value), String.fromCharCode(1 + i)]],
  );
}

function differenceOf(tokens: readonly string[], model: readonly string[]): string {
  const parts: string[] = [];
  let equal = 0;
  tokens.forEach((token, place) => {
    const like = model[place] as string;
    if (token === like) {
      equal += 1;
      return;
    }
    let common = 0;
    // A cut within a surrogate pair would not survive UTF-8.
    while (token.charCodeAt(common) === like.charCodeAt(common) && token.charCodeAt(common) < 0xd800)
      common += 1;
    parts.push(String.fromCharCode(ZERO + equal, ZERO + common), token.slice(common), ',');
    equal = 0;
  });
  return parts.join('');
}
