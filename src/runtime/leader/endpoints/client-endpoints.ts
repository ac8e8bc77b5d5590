/**
 * The leader's endpoints for clients, served as the micro service `conclave-api-<fleet>`. Only the leader answers, and clients
 * retry until it does. While there is no leader, standbys answer `status` and `trigger` (`leaderless-endpoints.ts`).
 */
import { CALLERS_KEY_PREFIX } from '../../../wire/messages/fields.ts';
import { lowerVersion } from './lower-version.ts';
import { withFormat1ProposalKey } from '../../../migrations/format-1/keys.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../../../domain/base/decision.ts';
import { decideDrain, decideRemove, noAgent, decideRetire } from '../../../domain/members/decide-members.ts';
import {
  decideBallot,
  decidePropose,
  noProposal,
  type BallotRequest,
} from '../../../domain/votes/decide-proposals.ts';
import { decideRetireDefinition } from '../../../domain/sources/departures.ts';
import { decideDelete } from '../../../domain/retention/erasure-feature.ts';
import { decideRetry, planOfRetry } from '../../../domain/tasks/decide-retry.ts';
import { refusalToDiscard } from '../../../domain/tasks/spared-actors.ts';
import { decideCancel, decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import { ConclaveError, invalid, problem } from '../../../domain/base/errors.ts';
import { ledgerFaultText } from '../../../domain/health/ledger-fault-text.ts';
import type { AgentId, ProposalId, TaskId } from '../../../domain/base/ids.ts';
import { LARGE_VALUE_HINT } from '../../../domain/base/value-bytes.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import { requestedTask } from '../../../domain/tasks/requested-task.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { adminCommands, type AdminCommandName } from '../../../wire/admin-commands.ts';
import { currentAnnouncement } from '../../../domain/types/known-types.ts';
import type { Endpoint, Incoming } from '../../../ports.ts';
import { validatorFor, type MessageValidator } from '../../../wire/validation/validator.ts';
import {
  BallotSchema,
  TeamBallotSchema,
  type BallotMessage,
  type ProposeMessage,
  type TeamBallot,
} from '../../../wire/messages/votes.ts';
import type { ChangeMessage } from '../../../wire/messages/fields.ts';
import { causesHeader } from '../../../wire/messages/status-causes.ts';
import type { AdminMessage } from '../../../wire/messages/admin.ts';
import { toJsonText } from '../../../wire/encoding/json-text.ts';
import {
  addressesIn,
  apiSubjects,
  operationOf,
  requestValidator,
  subjectOf,
  submittingOperations,
  type ApiSubject,
  type OperationName,
  type RequestOf,
} from '../../../wire/operations.ts';
import { changeMany } from './bulk.ts';
import { wrongDeciders } from '../requests/deciders.ts';
import { openAdmission } from './admission.ts';
import type { Leader } from '../leader.ts';
import { fitting, fittingProposal, fittingTask, type Limit } from '../requests/fitting.ts';
import { bytesOfProposals } from '../requests/request-bytes.ts';
import { hasChosenKeys, nameOf, proposalRequest } from '../requests/submission.ts';
import { outcomes } from './outcomes-endpoint.ts';
import { normalizePerson } from '../../../lib/parse/name.ts';
import { listLimits, removeLimit, setLimit } from './limit-requests.ts';
import { submit } from './submit-endpoint.ts';
import { withSubmitter } from '../../../domain/base/submitter.ts';
import { submitterOf } from '../../../wire/subjects.ts';
import { runSchedule, setSchedule, unschedule } from './schedule-requests.ts';
import { removeSource, seekSource } from './source-requests.ts';
import { cancelReminder, send } from './send-endpoint.ts';
import { keptOrLatest, latestIdOf, latestOf } from '../../../domain/workflows/chains.ts';
import { replayInputOf } from '../dispatch/replay-input.ts';
import { decidePause, decideUnpause } from '../../../domain/fleet/decide-pauses.ts';
import { needsDetails, type TaskChoice } from '../../../domain/tasks/filters.ts';
import { foundSummary } from '../../../wire/views/type-summary.ts';
import { runningStepsOf } from '../../heartbeats/progress.ts';
import { archivedRunsView } from '../../reads/archive/remote-archive.ts';
import { listArchive } from './archive-list.ts';
import { decideRemoveType } from '../../../domain/types/decide-types.ts';
import { encryptionView, rewrite } from './encryption-requests.ts';
import { resetSetting } from './setting-requests.ts';
import { operationHeader } from '../../../wire/subjects.ts';
import { migrate } from './migration.ts';
import { sendMany } from './bulk-send.ts';

type Handler<Body> = (leader: Leader, body: Body, message: Incoming) => void;

const nobody = problem(
  'INVALID',
  'the subject names no person: percent-encode each byte of the name other than A-Z a-z 0-9 _ -, as in alice%40example%2Ecom',
);

/** Milliseconds per second that the leader may spend on all clients together, which leaves time for agents. */
const CLIENTS_MS_MAX = 800;
/** A larger request is refused before it is decoded, unless `entryBytesMax` allows it. */
const REQUEST_BYTES_MAX = 1_048_576;

const listMemory = list<RequestOf<'tasks'>>(({ queries }, filter, limit) => {
  const page = queries.tasks(filter, fitting(limit));
  return { ...page, tasks: page.tasks.map((each) => fittingTask(each, limit)) };
});

const handlers: { readonly [V in Exclude<OperationName, AdminCommandName>]: Handler<RequestOf<V>> } = {
  submit,
  task: one(({ queries }, id, limit, { preview, latest = false }) => {
    const whole = queries.task(id, preview, { latest });
    return whole === null ? null : fittingTask(whole, limit);
  }, noTask),
  tasks: (leader, query, message) =>
    (query.archived === true ? listArchive : listMemory)(leader, query, message),
  archivedRuns: list(({ state, queries }, query, limit) =>
    archivedRunsView(state, queries.cold.kept, query, fitting(limit)),
  ),
  failures: list(({ queries }, query, limit) => queries.failures(query, fitting(limit))),
  types: list(({ queries }, query, { answerBytesMax }) => queries.types(query, answerBytesMax / 2)),
  type: list(({ queries }, query) => foundSummary(queries.type(query), query.type)),
  storage: (leader, _, message) => leader.listIndex.answerStorage(message),
  explain: one(({ queries }, id) => queries.explain(id), noTask),
  outcomes,
  cancel,
  cancelMany: (leader, body, message) => changeMany(leader, body, message, 'cancel'),
  delete: deleteTask,
  sendMany,
  migrate,
  deleteMany: (leader, { delete: _, ...body }, message) => changeMany(leader, body, message, 'delete'),
  retry,
  retryMany: (leader, body, message) => changeMany(leader, body, message, 'retry'),
  send,
  cancelReminder,
  workflow: (leader, query, message) => {
    list(({ queries }, _, limit) => queries.workflow(query, fitting(limit)))(leader, query, message);
  },
  outcomeWaits: ({ waits }, body, message) => waits.outcomeSessions.serve(message, body),
  instanceWaits: ({ waits }, body, message) => waits.instanceSessions.serve(message, body),
  answerWaits: ({ waits }, body, message) => waits.answerSessions.serve(message, body),
  instancePoll: ({ waits }, poll, message) => waits.longPolls.forInstance(message, poll),
  instanceHistory: list(({ queries }, query, limit) => queries.history(query, fitting(limit))),
  replayInput: list(({ state, queries: { cold }, committer }, query, limit) =>
    replayInputOf(query, { state, cold, now: committer.at, bytesMax: limit.answerBytesMax / 3 }),
  ),
  // JSON escapes the stored text once more, and a character takes up to three bytes.
  storedOutput: one(
    ({ queries }, _, limit, query) => queries.storedOutput(query, limit.answerBytesMax / 4),
    noTask,
  ),
  propose,
  proposal: one(({ queries }, id, limit) => {
    const whole = queries.proposal(id);
    return whole === null ? null : fittingProposal(whole, limit);
  }, noProposal),
  proposals: list(({ queries }, filter, limit) => {
    const page = queries.proposals(filter, fitting(limit));
    return { ...page, proposals: page.proposals.map((each) => fittingProposal(each, limit)) };
  }),
  vote: (leader, ballot, message) => {
    vote(leader, { ...ballot, by: 'client' }, message);
  },
  agent: one(({ queries }, id) => queries.agent(id), noAgent),
  agents: list(({ queries }, filter, limit) => queries.agents(filter, fitting(limit))),
  status: (leader, { terms = false }, message) => {
    const { queries, committer, requestQueue } = leader;
    const view = () => {
      const { status, causes } = queries.judged();
      return { value: terms ? { ...status, terms: queries.terms() } : status, headers: causesHeader(causes) };
    };
    // A read waits for uncommitted entries, so it would hang for as long as the ledger fault lasts.
    const why = ledgerFaultText(leader.stoppedBy);
    if (why === null || committer.isSettled) requestQueue.readWithHeaders(message, view, false);
    else requestQueue.refuse(message, problem('NO_LEADER', why));
  },
  limit: setLimit,
  removeLimit,
  limits: listLimits,
  schedule: setSchedule,
  unschedule,
  schedules: list(({ queries }, query, limit) => queries.schedules(query, fitting(limit))),
  runSchedule,
  statecharts: list(({ queries }, query) => ({ statecharts: queries.statecharts(query) })),
  barrier: (leader, _, message) => {
    leader.requestQueue.read(message, () => ({}), true);
  },
  trigger: (leader, _, message) => {
    const { term } = leader.options.author;
    leader.afterHandover(() => {
      leader.requestQueue.answer(message, { term });
    });
    leader.resign('trigger', message);
  },
  lowerVersion,
  seekSource,
  removeSource,
  settings: list(({ queries }) => queries.settings()),
  resetSetting,
  encryption: list(encryptionView),
  rewrite,
  acceptLoss: (leader, body, message) => leader.values.losses.answer(body, message),
};

/** The operations that use the index of tasks. */
const listings = new Set<OperationName>([
  'tasks',
  'failures',
  'types',
  'type',
  'explain',
  'proposals',
  'limits',
  'statecharts',
  'cancelMany',
  'deleteMany',
  'sendMany',
  'migrate',
  'retryMany',
]);
const ballotValidator = validatorFor(BallotSchema);
const teamBallotValidator = validatorFor(TeamBallotSchema);

/** One endpoint per subject, plus one for people's ballots, on which each person has their own subject, and HTTP servers have `verified`. */
export function clientEndpoints(leader: Leader): Endpoint[] {
  const { subjects, settings } = leader.options;
  const enter = openAdmission(leader, {
    get perSecondMax() {
      return settings.clientRequestsPerSecondMax;
    },
    busyMsMax: CLIENTS_MS_MAX,
  });
  const endpoint = (
    { name, subject }: Pick<Endpoint, 'name' | 'subject'>,
    validator: MessageValidator<unknown> | null,
    handle: (body: unknown, message: Incoming) => void,
  ): Endpoint => ({
    name,
    subject,
    handle: (message) => {
      enter(message, null, name, () => {
        const bytesMax = Math.max(REQUEST_BYTES_MAX, settings.entryBytesMax);
        if (message.data.length > bytesMax) {
          const text = `the request has ${message.data.length} bytes; the limit is ${bytesMax}; ${LARGE_VALUE_HINT}`;
          leader.requestQueue.reject(message, problem('TOO_LARGE', text));
          return;
        }
        if (leader.values.serve(message, name)) return;
        const admitted = validator?.admit(message.data, message.headers) ?? { kind: 'ok', value: null };
        if (admitted.kind === 'ok') handle(admitted.value, message);
        else leader.requestQueue.reject(message, admitted.problem);
      });
    },
  });
  const ofSubject = (name: ApiSubject): Endpoint =>
    endpoint({ name, subject: subjects.api(name) }, requestValidator(name), (body, message) => {
      serve(leader, operationOf(name, body), body, message);
    });
  const ballots = endpoint(
    { name: 'person', subject: subjects.people },
    ballotValidator,
    (ballot, message) => {
      const voter = subjects.personOf(message.subject);
      if (voter === null) leader.requestQueue.refuse(message, nobody);
      else vote(leader, { ...(ballot as BallotMessage), voter, by: 'person' }, message);
    },
  );
  const verified = new Map<string | undefined, Endpoint>(
    submittingOperations.map((name) => [name, ofSubject(subjectOf(name))]),
  );
  verified.set(
    'vote',
    endpoint({ name: 'person', subject: subjects.verified }, teamBallotValidator, (body, message) => {
      const { person: voter, ...ballot } = body as TeamBallot;
      vote(leader, { ...ballot, voter, by: 'person' }, message);
    }),
  );
  const fromPerson = (message: Incoming): void => {
    const isVerified = message.subject === subjects.verified;
    ((isVerified ? verified.get(message.headers[operationHeader]) : undefined) ?? ballots).handle(message);
  };
  return [...apiSubjects.map(ofSubject), { ...ballots, handle: fromPerson }];
}

/** `body` has passed the validator of `operation`. */
function serve(leader: Leader, operation: OperationName, body: unknown, message: Incoming): void {
  const addresses = addressesIn(operation, body);
  const { key } = (body ?? {}) as { readonly key?: string };
  if (key?.startsWith(CALLERS_KEY_PREFIX) === true)
    leader.requestQueue.declare(message, [...(addresses ?? []), { key }]);
  else if (addresses !== null) leader.requestQueue.declare(message, addresses);
  if (isAdminCommand(operation)) {
    order(leader, operation, body as AdminMessage, message);
    return;
  }
  const handle = (): void => handlers[operation](leader, body as never, message);
  if (listings.has(operation)) whenIndexed(leader, { operation, choice: body ?? {}, message }, handle);
  else handle();
}

function whenIndexed(
  { listIndex, state }: Leader,
  { operation, choice, message }: { operation: OperationName; choice: TaskChoice; message: Incoming },
  handle: () => void,
): void {
  const goesByVersion =
    operation === 'migrate' && currentAnnouncement(state, choice.type ?? '')?.definition.index === undefined;
  const next = (): void => {
    if (operation === 'type' || operation === 'failures' || goesByVersion || needsDetails(choice))
      listIndex.whenDetailed(message, handle);
    else listIndex.whenBuilt(message, handle);
  };
  if (operation === 'failures' || (choice.cause ?? choice.code) !== undefined)
    listIndex.whenFailuresIndexed(message, next);
  else next();
}

function isAdminCommand(operation: OperationName): operation is AdminCommandName {
  return operation in adminCommands;
}

/** No agent's id has a colon. */
const TYPE_PREFIX = 'type:';
const SOURCE_PREFIX = 'source:';

const adminDecisions: Record<AdminCommandName, (context: DecisionContext, id: AgentId) => Verdict<null>> = {
  pause: decidePause,
  drain: decideDrain,
  retire: (context, id) =>
    id.startsWith(SOURCE_PREFIX)
      ? decideRetireDefinition(context, id.slice(SOURCE_PREFIX.length))
      : decideRetire(context, id),
  resume: decideUnpause,
  remove: (context, id) =>
    id.startsWith(TYPE_PREFIX)
      ? decideRemoveType(context, id.slice(TYPE_PREFIX.length))
      : decideRemove(context, id),
};

function order(leader: Leader, operation: AdminCommandName, body: AdminMessage, message: Incoming): void {
  const { id } = body;
  const why = body.reason === undefined ? {} : { reason: body.reason };
  const decide = (context: DecisionContext): Verdict<null> =>
    adminDecisions[operation]({ ...context, asked: { ...context.asked, ...why } }, id as AgentId);
  // Without a key a retry is decided again. Most admin commands are idempotent.
  if (body.key === undefined) leader.requestQueue.decide(message, { decide, view: () => ({ id }) });
  else change(leader, message, body, { tasks: [], decide, again: () => null });
}

function cancel(leader: Leader, body: RequestOf<'cancel'>, message: Incoming): void {
  const id = body.id as TaskId;
  change(leader, message, body, {
    tasks: [id],
    decide: (context) => {
      const task = body.force === true ? undefined : latestOf(context.state, id);
      return (task && refusalToDiscard(task, 'cancel')) ?? decideCancel(context, id, body);
    },
    again: () => ({
      status: latestOf(leader.state, id)?.status === 'cancelled' ? 'cancelled' : 'cancelling',
    }),
  });
}

function deleteTask(leader: Leader, body: RequestOf<'delete'>, message: Incoming): void {
  const decide = (context: DecisionContext): Verdict<object> => {
    const task = requestedTask(context.state, latestIdOf(context.state, body.id as TaskId), keptOrLatest);
    if (task === undefined) return refused('NOT_FOUND', noTask(body.id, context.state));
    const refusal = body.force === true ? null : refusalToDiscard(task, 'delete');
    return refusal ?? decideDelete(context, task) ?? accepted({ isDeleted: true });
  };
  change(leader, message, body, {
    tasks: [],
    decide,
    again: () => ({ isDeleted: true }),
  });
}

function retry(leader: Leader, body: RequestOf<'retry'>, message: Incoming): void {
  const id = body.id as TaskId;
  const decide = (context: DecisionContext): Verdict<object | null> => {
    const verdict = decideRetry(context, latestIdOf(context.state, id), body);
    if (verdict.kind === 'refused') return verdict;
    return accepted(verdict.value.length === 0 ? null : { warnings: verdict.value });
  };
  if (body.askAgain === true && body.dryRun !== true) leader.retention.freeCapacity(0);
  leader.values.recaller?.forRetry(
    () => latestIdOf(leader.state, id),
    body,
    (refusal) => {
      if (refusal !== null) leader.requestQueue.refuseAsLeader(message, refusal);
      else if (body.dryRun === true)
        leader.requestQueue.decide(message, {
          decide: (context) =>
            planOfRetry(
              context,
              latestIdOf(context.state, id),
              body,
              (task) => runningStepsOf(task, leader.options.roster)?.names ?? [],
            ),
          view: (plan) => ({ id, plan }),
        });
      else change(leader, message, body, { tasks: [id], decide, again: () => null });
    },
  );
}

/** Decides a change once per request key, and replies with the id and the decision's result. */
function change<T extends object | null>(
  leader: Leader,
  message: Incoming,
  body: ChangeMessage,
  of: {
    readonly tasks: readonly TaskId[];
    readonly decide: (context: DecisionContext) => Verdict<T>;
    readonly again: () => T;
  },
): void {
  const name = nameOf(body, message.data, () => leader.options.random.id());
  leader.requestQueue.decide<T>(message, {
    decide: (context) => decideOnce(context, name, { ...of, decide: () => of.decide(context) }),
    view: (value) => ({ id: body.id, ...value }),
  });
}

function propose(leader: Leader, body: ProposeMessage, message: Incoming): void {
  const { payloadBytesMax } = leader.options.settings;
  // Some voters receive JSON, which can be six times as long as MessagePack.
  const bytes = Math.max(message.data.length, Buffer.byteLength(toJsonText(body.data)));
  if (bytes > payloadBytesMax) {
    leader.requestQueue.refuse(
      message,
      problem(
        'TOO_LARGE',
        `a proposal is at most ${payloadBytesMax} bytes, this one has ${bytes}; ${LARGE_VALUE_HINT}`,
      ),
    );
    return;
  }
  const fields = wrongDeciders(body);
  if (fields.length > 0) {
    leader.requestQueue.reject(message, invalid(fields));
    return;
  }
  const submitter = submitterOf(leader.options.subjects, message);
  const request = withSubmitter(
    proposalRequest(body),
    submitter?.isVerified === true ? submitter : undefined,
  );
  const name = nameOf(body, message.data, () => leader.options.random.id());
  leader.retention.freeCapacity(0);
  leader.requestQueue.decide(message, {
    bytes: bytesOfProposals([request], leader.state),
    decide: (context) =>
      decidePropose(context, request, {
        ...withFormat1ProposalKey(context, name, body),
        mayLast: hasChosenKeys(message),
      }),
    view: (id) => ({ id }),
  });
}

/** Casts a ballot for an outside voter named in a client's request, or for the person named by the subject. */
function vote(
  leader: Leader,
  ballot: BallotMessage & Pick<BallotRequest, 'voter' | 'by' | 'team'>,
  message: Incoming,
): void {
  const { proposal, decision, reason = null } = ballot;
  const voter = normalizePerson(ballot.voter);
  leader.requestQueue.decide(message, {
    decide: (context) =>
      decideBallot(context, { ...ballot, proposal: proposal as ProposalId, voter, reason }),
    view: () => ({ proposal, voter, decision }),
  });
}

/** A handler that looks up one item by id, or replies `NOT_FOUND`. */
function one<Body extends { readonly id: string }>(
  find: (leader: Leader, id: string, limit: Limit, body: Body) => object | null,
  missing: (id: string, state: FleetState) => string,
): Handler<Body> {
  return list((leader, body, limit) => {
    const value = find(leader, body.id, limit, body);
    if (value === null) throw new ConclaveError('NOT_FOUND', missing(body.id, leader.state));
    return value;
  });
}

/** A handler that replies with a page, or with the error that `page` throws. */
function list<Filter>(page: (leader: Leader, filter: Filter, limit: Limit) => object): Handler<Filter> {
  return (leader, filter, message) => {
    const { requestQueue } = leader;
    requestQueue.readCold(message, () => page(leader, filter, requestQueue.limitFor(message)));
  };
}
