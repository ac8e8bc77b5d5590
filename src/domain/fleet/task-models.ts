/**
 * The model against which compressed tasks are stored. It is made from the row of the first task of its kind, and then outlives that
 * task, in memory and in every snapshot. So it must hold nothing of the task's own: it keeps the row's structure, its numbers, and only
 * those strings that are known to come from Conclave or from the program. Any other string, also of a field that is added later, is
 * left empty, and costs each compressed task its length.
 */
import type { Known, Sample } from '../../lib/json-difference.ts';
import type { Task } from '../base/state.ts';
import type { CompressedTask } from '../base/task-store.ts';

/** Longer strings and lists are cut, since each page of a snapshot repeats its models. */
const STRING_MAX = 256;
const LIST_MAX = 40;

/** What a model has in place of its task's id and name. Neither is a valid id or name. */
const [ID, NAME] = ['\n id', '\n name'];

/** Empty values, and the words of wake conditions and of a machine's saved value. */
const commonStrings = ['null', '{}', 'any', 'all', 'none', 'machine'];

/** The fields that a compressed task keeps beside its difference. */
export function knownOf(
  task: Pick<CompressedTask, 'id' | 'name' | 'submittedAt' | 'enteredAt' | 'timerAt'>,
): Known {
  return [task.submittedAt, task.enteredAt, task.timerAt, task.id, task.name];
}

/** `sample` is the row of `task`, with its `knownOf`. */
export function modelOf(task: Task, sample: Sample): Sample {
  const replacements = new Map<string | undefined, string>([
    [task.spec.options?.name, NAME],
    [task.spec.id, ID],
  ]);
  const shared = new Set(sharedStringsOf(task));
  const anonymous = (_: string, value: unknown): unknown => {
    if (Array.isArray(value)) return value.slice(0, LIST_MAX);
    if (typeof value !== 'string') return value;
    return shared.has(value) && value.length <= STRING_MAX ? value : (replacements.get(value) ?? '');
  };
  const [submittedAt, enteredAt = null, timerAt = null] = sample.known;
  const value: unknown = JSON.parse(JSON.stringify(sample.value, anonymous));
  return { value, known: [submittedAt, enteredAt, timerAt, ID, NAME] };
}

/** False for the models in snapshots of format 4, each of which is the whole row of a task. */
export function isAnonymous({ known }: Sample): boolean {
  return known.includes(ID);
}

function sharedStringsOf({
  spec,
  status,
  kind: taskKind,
  attempts,
  segments = [],
  durable,
}: Task): unknown[] {
  const { states = [], visited = [], saved, mailbox, children, past = [], waits = [] } = durable ?? {};
  const relatives = [...(children?.values() ?? []), ...past];
  return [
    ...commonStrings,
    spec.type,
    status,
    taskKind,
    // Only tasks with the same capabilities share a model.
    ...spec.requiredCapabilities,
    ...states,
    ...visited,
    ...attempts.flatMap(({ agent, incarnation, end }) => [agent, incarnation, end]),
    ...[...segments, ...(saved?.values() ?? []), ...(mailbox?.values() ?? []), ...waits].map(
      ({ kind }) => kind,
    ),
    ...relatives.flatMap((child) => [child.kind, child.status, child.kind === 'child' ? child.type : null]),
  ];
}
