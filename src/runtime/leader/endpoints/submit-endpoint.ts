/** Handles a submit request: validates it, expands tasks that go to each agent, and queues the decision. */
import { announcedVersions } from '../../heartbeats/announcements.ts';
import { warnOfApprovalVoters } from '../../../compat/approval-voters.ts';
import { withFormat1SubmitKeys } from '../../../compat/format-1/keys.ts';
import { decideSubmit, type TaskRequest } from '../../../domain/tasks/decide-tasks.ts';
import { ableAgents, forEachAgent } from '../../../domain/placement/each-agent.ts';
import type { Incoming } from '../../../ports.ts';
import { withoutDelayDigests } from '../requests/delay-digests.ts';
import type { Leader } from '../leader.ts';
import { bytesOfTasks } from '../requests/request-bytes.ts';
import { limitsOf, readSubmission } from '../requests/submission.ts';
import { requireTypeMarks } from '../requests/type-marks.ts';
import { lookupsOfRequest, lookupsOfTasks } from '../../../domain/tasks/request-lookups.ts';

export function submit(leader: Leader, _: unknown, message: Incoming): void {
  const { settings, random, subjects, log } = leader.options;
  const read = readSubmission(message, {
    settings,
    key: () => random.id(),
    proposer: () => subjects.callerOf(message) ?? 'client',
    upload: leader.values.uploadsOf(message),
  });
  if (read.kind === 'bad') {
    leader.requestQueue.reject(message, read.problem);
    return;
  }
  const { request, isMany, toEach, hasTypeMarks, sent } = read.value;
  for (const task of request.tasks) warnOfApprovalVoters(log, task);
  const tasks = toEach ? expanded(leader, request.tasks) : request.tasks;
  const tooLarge = toEach ? limitsOf(tasks, settings) : null;
  if (tooLarge !== null) {
    leader.requestQueue.refuse(message, tooLarge);
    return;
  }
  leader.retention.makeRoom(tasks.length);
  leader.requestQueue.decide(message, {
    addresses: () => [...lookupsOfRequest(request), ...lookupsOfTasks(tasks)],
    bytes: bytesOfTasks(tasks, leader.state),
    events: tasks.length,
    decide: (context) => {
      const tooNew = requireTypeMarks(context, hasTypeMarks);
      if (tooNew !== null) return tooNew;
      const named = withoutDelayDigests(context, request);
      return decideSubmit(
        context,
        toEach ? { ...named, tasks } : withFormat1SubmitKeys(context, named, sent),
      );
    },
    view: (ids) => (isMany ? { ids } : { id: ids[0] }),
  });
}

/** Stops soon after `submitTasksMax`, since the request is refused then. */
function expanded({ state, liveness, options }: Leader, given: readonly TaskRequest[]): TaskRequest[] {
  const alive = [...state.members.values()].filter(({ id }) => liveness.stateOf(id) === 'alive');
  let tasks: TaskRequest[] = [];
  for (const task of given) {
    tasks = tasks.concat(
      forEachAgent(task, ableAgents(alive, task, announcedVersions(options.roster)), options.ledgerNow()),
    );
    if (tasks.length > options.settings.submitTasksMax) break;
  }
  return tasks;
}
