/** Decisions about members: join, update, drain, leave, death. SPEC A1–A7. */
import { accepted, refused, type DecisionContext, type Verdict } from '../model/decision.ts';
import { settleWithout } from '../votes/decide-proposals.ts';
import { lose, startAccepted, takeBack } from '../tasks/decide-tasks.ts';
import type { Loss, Profile } from '../model/events.ts';
import type { AgentId, Incarnation } from '../model/ids.ts';
import { resumableOf } from '../tasks/late-results.ts';
import { lossAtDeathOf } from '../tasks/running-alone.ts';
import { isPresent, presentMember, type Member } from '../model/state.ts';

export interface JoinRequest {
  readonly id: AgentId;
  readonly incarnation: Incarnation;
  readonly profile: Profile;
}

export type HolderVerdict = 'alive' | 'silent' | 'gone';

/** What a probe of the holder of an id found, and of which process: another one may hold the id by now. */
export interface ProbedHolder {
  readonly incarnation: Incarnation;
  readonly verdict: HolderVerdict;
}

/** Whether the holder of the id must be probed before the join can be decided. */
export function holderToProbe(context: DecisionContext, request: JoinRequest): Member | null {
  const member = context.state.members.get(request.id);
  if (member === undefined || !isPresent(member) || member.incarnation === request.incarnation) return null;
  return member;
}

/** A join. `holder` is what was found of the holder that `holderToProbe` named. Joining again changes the profile. */
export function decideJoin(
  context: DecisionContext,
  request: JoinRequest,
  holder: ProbedHolder | null = null,
): Verdict<null> {
  const { state, settings } = context;
  const { id, incarnation, profile } = request;
  if (state.removed.has(incarnation)) return refused('REMOVED', removalOf(id));
  const member = state.members.get(id);
  if (member !== undefined && isPresent(member)) {
    if (member.incarnation === incarnation) {
      if (!sameProfile(member.profile, profile)) context.emit({ type: 'member.updated', id, profile });
      return accepted(null);
    }
    const verdict = holder?.incarnation === member.incarnation ? holder.verdict : 'silent';
    if (verdict === 'alive') {
      return refused('ID_TAKEN', `id ${id} is held by incarnation ${member.incarnation}, which is alive`);
    }
    if (verdict === 'silent') {
      return refused(
        'HOLDER_SILENT',
        `id ${id} is held by incarnation ${member.incarnation}, which does not answer yet`,
      );
    }
    decideDeath(context, member, `was replaced by incarnation ${incarnation}`);
  } else if (member === undefined && state.members.size >= settings.membersMax) {
    return refused('LIMIT_REACHED', `the fleet has ${settings.membersMax} members`);
  }
  const survived = member?.incarnation === incarnation ? [...member.lost] : [];
  const resumed = resumableOf(state, { agent: id, incarnation }, survived);
  const joined = { type: 'member.joined', id, incarnation, profile } as const;
  context.emit(survived.length === 0 ? joined : { ...joined, survived });
  for (const attempt of resumed) {
    context.mayBreak?.();
    context.emit({ type: 'task.attemptResumed', ...attempt });
  }
  return accepted(null);
}

export function sameProfile(a: Profile, b: Profile): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** What is said when an id is unknown: no agent ever had it, or the agent was forgotten. */
export function noAgent(id: string): string {
  return `no agent ${id} in the fleet`;
}

/** Takes no new task from now on. */
export function decideDrain(context: DecisionContext, id: AgentId): Verdict<null> {
  const member = context.state.members.get(id);
  if (member === undefined || !isPresent(member)) return refused('NOT_FOUND', noAgent(id));
  if (member.status === 'alive') context.emit({ type: 'member.draining', id, ...context.asked });
  return accepted(null);
}

export function decideResume(context: DecisionContext, id: AgentId): Verdict<null> {
  const member = context.state.members.get(id);
  if (member === undefined || !isPresent(member)) return refused('NOT_FOUND', noAgent(id));
  if (member.status === 'draining') context.emit({ type: 'member.resumed', id, ...context.asked });
  return accepted(null);
}

/** Goes for good; what it still has goes to others and does not count as an attempt. */
export function decideLeave(
  context: DecisionContext,
  from: { readonly id: AgentId; readonly incarnation: Incarnation },
): Verdict<null> {
  const member = presentMember(context.state, from);
  if (member === undefined) return accepted(null);
  for (const task of heldBy(context, member)) {
    takeBack(context, task);
    context.mayBreak?.();
  }
  context.emit({ type: 'member.left', id: member.id });
  settleWithout(context, member.id);
  return accepted(null);
}

/**
 * Its attempts end as lost and the tasks wait for others, within their retries. `excuse`: what that says about each of them, if
 * its death does not say it.
 */
export function decideDeath(context: DecisionContext, member: Member, reason: string, excuse?: Loss): void {
  for (const task of heldBy(context, member)) {
    startAccepted(context, task);
    context.mayBreak?.();
  }
  const loss = excuse ?? lossAtDeathOf(context.state, member);
  for (const task of heldBy(context, member)) {
    lose(context, task, { reason: `agent ${member.id} ${reason}`, loss });
    context.mayBreak?.();
  }
  context.emit({ type: 'member.died', id: member.id, reason });
  settleWithout(context, member.id);
}

/**
 * By hand, whatever became of it: it is gone at once, what it had goes to others and does not count as an attempt, and
 * this process of it cannot come back. A new one can.
 */
export function decideRemove(context: DecisionContext, id: AgentId): Verdict<null> {
  const { state, settings, at } = context;
  const member = state.members.get(id);
  if (member === undefined) return refused('NOT_FOUND', noAgent(id));
  if (state.removed.size >= settings.membersMax)
    return refused('LIMIT_REACHED', `the fleet remembers ${settings.membersMax} removed processes`);
  if (isPresent(member)) decideDeath(context, member, 'was removed', 'excused');
  const { incarnation } = member;
  const refusedUntil = at + settings.refuseRemovedMs;
  context.emit({ type: 'member.removed', id, incarnation, refusedUntil, ...context.asked });
  return accepted(null);
}

/** What a removed process is told. */
export function removalOf(id: AgentId): string {
  return `agent ${id} was removed from the fleet; only a new process can join as ${id}`;
}

function heldBy(context: DecisionContext, member: Member) {
  return [...member.held].flatMap((id) => context.state.tasks.get(id) ?? []);
}
