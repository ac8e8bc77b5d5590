/** Starts the task of a source, takes it from an agent that is to get no more work, and decides `seek` and `remove`. */
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import { isSourceTask, type AnnouncedSource } from '../base/source.ts';
import { isEnded, isPresent, type FleetState, type Member, type Task } from '../base/state.ts';
import { nameList } from '../base/work-problems.ts';
import { cancelOpen } from '../tasks/cancel-task.ts';
import { createTask } from '../tasks/create-task.ts';
import { takeBack } from '../tasks/decide-attempts.ts';
import { internalTaskDefaults } from '../tasks/task-spec.ts';

/** It needs a free slot to be assigned, although it then takes none. So it must not queue behind the work that it has caused. */
const SOURCE_PRIORITY = 10;

/** Call when a process has first announced these sources. One that has stopped waits for a retry or a seek while its task is kept. */
export function startSources(context: DecisionContext, announced: readonly AnnouncedSource[] = []): void {
  for (const { name } of announced) {
    const { status = 'cancelled' } = taskOfSource(context.state, name) ?? {};
    if (status === 'cancelled' || status === 'cancelling' || status === 'completed') startTask(context, name);
  }
}

/** A source never finishes by itself. Its next attempt can begin at once, since the commits of this one are then stale. */
export function takeSourcesFrom(context: DecisionContext, { profile, held }: Member): void {
  if (profile.sources === undefined) return;
  for (const id of held) {
    const task = context.state.tasks.get(id);
    if (task !== undefined && isSourceTask(task.spec)) takeBack(context, task);
  }
}

/** The streams that the agents which can get this source name for it. There are several only during a deployment. */
export function announcedStreamsOf({ members }: FleetState, name: string): string[] {
  const announced = [...members.values()]
    .filter((member) => isPresent(member) && member.status !== 'draining' && member.profile.retired !== true)
    .flatMap(({ profile }) => profile.sources ?? []);
  return [...new Set(announced.filter((each) => each.name === name).map(({ stream }) => stream))];
}

/** A number in `to` is the next sequence to read. */
export function decideSeekSource(
  context: DecisionContext,
  name: string,
  to: 'first' | 'new' | number,
): Verdict<null> {
  const { state, asked } = context;
  const source = state.sources.get(name);
  if (source === undefined) return noSource(state, name);
  const streams = announcedStreamsOf(state, name);
  if (streams.length > 1)
    return refused(
      'CONFLICT',
      `the agents name different streams for source ${name} (${nameList(streams)}); finish the deployment first`,
    );
  const position = typeof to === 'number' ? to - 1 : to;
  const isOtherStream =
    (streams[0] ?? source.stream) !== source.stream ||
    (source.stop?.cause === 'replaced' && typeof to !== 'number');
  for (const { key, count } of isOtherStream ? (source.passed ?? []) : [])
    context.emit({ type: 'source.restored', id: name, key, lost: count });
  context.emit({ type: 'source.moved', id: name, stream: streams[0] ?? source.stream, position, ...asked });
  if (taskOfSource(state, name)?.status === 'failed') {
    context.emit({ type: 'task.retried', id: source.task, ...asked });
    return accepted(null);
  }
  // An open task is replaced, because even an attempt that was taken for lost may still commit.
  cancelTask(context, name, 'its source was moved to another position');
  startTask(context, name);
  return accepted(null);
}

/** Forgets the position. The next process that announces the source starts it anew. */
export function decideRemoveSource(context: DecisionContext, name: string): Verdict<null> {
  if (!context.state.sources.has(name)) return noSource(context.state, name);
  cancelTask(context, name, 'its source was removed');
  context.emit({ type: 'source.removed', id: name, ...context.asked });
  return accepted(null);
}

function noSource({ sources }: FleetState, name: string): Refusal {
  const known = sources.size === 0 ? '' : `; it has ${nameList([...sources.keys()])}`;
  return refused('NOT_FOUND', `no source ${name} in the fleet${known}`);
}

function taskOfSource({ sources, tasks }: FleetState, name: string): Task | undefined {
  const source = sources.get(name);
  return source && tasks.get(source.task);
}

function cancelTask(context: DecisionContext, name: string, reason: string): void {
  const task = taskOfSource(context.state, name);
  if (task !== undefined && !isEnded(task)) cancelOpen(context, task, { ...context.asked, reason });
}

/** No limit refuses it: in a full fleet, it is the task that reports why the source waits. */
function startTask(context: DecisionContext, name: string): void {
  createTask(context, {
    ...internalTaskDefaults,
    type: name,
    source: name,
    payload: 'null',
    priority: SOURCE_PRIORITY,
  });
}
