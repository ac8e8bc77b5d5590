/** Composes one work message from an agent's outbox. */
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import { agentFeatures, type FeaturesOf } from '../../../domain/formats/agent-features.ts';
import { FORMAT_LATEST } from '../../../domain/base/format-table.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, partsOfKey, type FleetState, type Member } from '../../../domain/base/state.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import { withBases, type BaseTexts } from '../../../domain/cold/bases.ts';
import {
  maxPayloadFor,
  RECEIVABLE_BYTES,
  type MaxPayloadOf,
} from '../../../domain/placement/eligibility/message-size.ts';
import { mayBeUndelivered } from '../../../domain/placement/own-starts.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import { waitingAloneOn } from '../../../domain/tasks/running-alone.ts';
import { encode, encodeWithin, type Encoded } from '../../../wire/encoding/codec.ts';
import type { Assignment, WorkMessage } from '../../../wire/messages/work.ts';
import { withResumptions } from '../../../wire/messages/residents.ts';
import type { InboxCaller } from '../../messaging/inbox-call.ts';
import { assignmentOf, type Draft } from './assignments.ts';
import {
  busyIn,
  ITEMS_MAX,
  likelyToFit,
  needsNotice,
  receivableVote,
  take,
  takeMail,
  takeNotices,
  voteRequest,
  type Outbox,
  type ItemChoice,
} from './work-items.ts';
import type { ActorOrder } from './actor-order.ts';
import type { VersionsOf } from '../../../domain/versions/versions.ts';
import { isSourceTask } from '../../../domain/base/source.ts';
import { CANCEL_GRACE_MS } from '../../../domain/base/workflow-bounds.ts';
import { hasGrace } from '../../../domain/tasks/cleanup-terms.ts';

export interface ComposeOptions extends Pick<InboxCaller, 'bus'> {
  readonly settings: Settings;
  readonly state: FleetState;
  readonly term: number;
  /** Default: the state's time. */
  readonly ledgerNow?: () => number;
  /** Default: every agent can receive every message. */
  readonly maxPayloadOf?: MaxPayloadOf;
  /** Default: every agent has every feature. */
  readonly featuresOf?: FeaturesOf;
  readonly versionsOf?: VersionsOf;
  /** Default: no timer waits for a source. */
  readonly sourceHolds?: Draft['sourceHolds'];
  /** Default: the fleet's format. */
  readonly reachableFormat?: () => number;
  /** Whether assignments other than sources must wait, because the fleet is held. Default: false. */
  readonly isHeld?: () => boolean;
  /** Whether the task's recall from the value stream is not committed yet. */
  readonly isRecalling?: (id: TaskId) => boolean;
  /** The texts of an assigned task's bases, once it is no longer being recalled. */
  readonly baseTextsOf?: (id: TaskId) => BaseTexts;
}

interface Composed extends Encoded {
  /** It lists residents like any other assignment. `data` has their short form. */
  readonly message: WorkMessage;
}

const unlimited: MaxPayloadOf = () => Infinity;

/** Composes as much of the outbox as fits into one message. */
export function composeWork(
  options: ComposeOptions,
  member: Member,
  box: Outbox,
  order: ActorOrder,
): Composed | null {
  const { bus, settings, state, maxPayloadOf = unlimited } = options;
  const format = member.profile.encoding ?? 'json';
  const bytesMax =
    Math.min(bus.payloadBytesMax, maxPayloadOf(member) ?? RECEIVABLE_BYTES) - bytesInMessage.headers;
  const now = options.ledgerNow?.() ?? state.at;
  const bytesGoal = Math.min(settings.entryBytesMax, bytesMax);
  const omitsPayloads = format === 'columns' && box.payloadHolder === member.incarnation;
  const features = options.featuresOf?.(member) ?? [];
  const hasCache = features.includes('cache');
  const hasResidents = format === 'columns' && features.includes('residents');
  const mayBeResident = (id: string): boolean => hasResidents && !box.evicted.has(id);
  const versions = options.versionsOf?.(member) ?? null;
  const isBusy = busyIn(state, box);
  const likely = omitsPayloads ? ITEMS_MAX : likelyToFit(state, box.assign, bytesGoal, isBusy);
  for (let itemsMax = likely; ; itemsMax = Math.ceil(itemsMax / 4)) {
    const draft: Draft = {
      format,
      state,
      now,
      omitsPayloads,
      hasCache,
      mayBeResident,
      residents: new Set(),
      versions,
      sourceHolds: options.sourceHolds,
      bytesMax: bytesMax / 4,
      bytes: 0,
    };
    const message = compose(options, member, box, { itemsMax, isBusy, draft, order });
    if (message === null) return null;
    const sent = withResumptions(message, draft.residents);
    if (itemsMax === 1) return { message, ...encodeWithin(sent, format, bytesMax) };
    const data = encode(sent, format);
    if (data.length <= bytesGoal) return { message, data, format };
  }
}

/** Composes one message from the outbox items that are still valid, or returns null if there are none. */
function compose(
  options: ComposeOptions,
  member: Member,
  box: Outbox,
  { draft, order, ...choice }: ItemChoice & { readonly draft: Draft; readonly order: ActorOrder },
): WorkMessage | null {
  const { state, term, maxPayloadOf = unlimited, featuresOf = () => agentFeatures } = options;
  const { id } = member;
  const { itemsMax, isBusy } = choice;
  const later = waitingAloneOn(state, member)?.spec.id;
  const maxPayload = maxPayloadOf(member);
  const mustWait = (taskId: TaskId): boolean => {
    const task = state.tasks.get(taskId);
    return (
      (options.isHeld?.() === true && (task === undefined || !isSourceTask(task.spec))) ||
      taskId === later ||
      // A retried child's result can arrive with the assignment itself.
      (task?.durable?.large !== undefined && featuresOf(member)?.includes('largeValues') !== true) ||
      // So can a message with marks.
      (task?.durable?.hasMarks === true && featuresOf(member)?.includes('exactValues') !== true) ||
      // The assignment would show a cleanup whose start is not committed yet.
      (needsNotice(task) && !box.cleanup.has(taskId)) ||
      maxPayloadFor(task?.spec ?? {}, task?.addedTags) > (maxPayload ?? RECEIVABLE_BYTES)
    );
  };
  const vote = take(box.vote, choice, ([, each]) =>
    receivableVote(voteRequest(state, id, each), maxPayload, featuresOf(member)),
  );
  const hasTurn = order.turnsIn(id, box, draft.now);
  const assign = take(box.assign, { itemsMax: itemsMax - vote.length, isBusy }, ([task, attempt]) => {
    const assignment = currentAssignment(id, task, attempt, draft, options);
    if (assignment === null || assignment === 'later') return assignment;
    return mustWait(task) || !hasTurn(task) ? 'later' : assignment;
  });
  const abort = [...box.abort]
    .map(([key, why]) => ({ ...partsOfKey(key), ...why }))
    .filter((each) => !isBusy(each.id))
    .slice(0, itemsMax)
    .map((each) => (hasGrace(state, each.id, each.attempt) ? { ...each, graceMs: CANCEL_GRACE_MS } : each));
  const cleanup = takeNotices(state, box, assign, choice);
  const mail = takeMail(box, assign, choice);
  const closedVotes = take(box.closedVotes, choice, ([each]) => each);
  if (assign.length + abort.length + vote.length + cleanup.length + mail.length + closedVotes.length === 0)
    return null;
  const message: WorkMessage = {
    kind: 'work',
    term,
    to: member.incarnation,
    assign,
    abort,
    vote,
    isUnknown: false,
  };
  if (cleanup.length > 0) message.cleanup = cleanup;
  if (closedVotes.length > 0) message.closedVotes = closedVotes;
  if (mail.length > 0) message.mail = mail;
  if (assign.length === 0) return message;
  message.at = draft.now;
  message.format = state.format;
  const reachable = state.format < FORMAT_LATEST ? options.reachableFormat?.() : undefined;
  if (reachable !== undefined) message.reachableFormat = reachable;
  return message;
}

function currentAssignment(
  agent: AgentId,
  id: TaskId,
  attemptNumber: number,
  draft: Draft,
  { isRecalling, baseTextsOf }: ComposeOptions,
): Assignment | 'later' | null {
  const task = draft.state.tasks.get(id);
  const attempt = task === undefined ? undefined : currentAttempt(task);
  if (task === undefined || attempt?.agent !== agent || attempt.attempt !== attemptNumber) return null;
  if (!mayBeUndelivered(draft.state, task)) return null;
  if (isRecalling?.(id) === true || task.cold !== undefined) return 'later';
  if (task.segments === undefined) return assignmentOf(task, attempt, draft);
  const whole = withBases(task, baseTextsOf?.(id) ?? new Map());
  return needsRead(whole.spec.payload) ? 'later' : assignmentOf(whole, attempt, draft);
}
