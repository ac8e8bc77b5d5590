/**
 * The leader's endpoints for agents: join, drain, leave, report and ballot. The sender is taken from the subject, and every reply
 * waits until its entry is committed.
 */
import { accepted } from '../../../domain/base/decision.ts';
import type { FailureHook } from '../../../domain/base/failure-hook.ts';
import {
  FAILURE_HOOKS_HEADER,
  KEY_IDS_HEADER,
  MAX_PAYLOAD_HEADER,
  MAX_SILENCE_HEADER,
  SETTINGS_HEADER,
  SLOTS_BY_KIND,
  SLOTS_HEADER,
  SOURCE_CODE_HEADER,
  SOURCES_HEADER,
  TYPES_HEADER,
} from '../../../wire/messages/headers.ts';
import { announcedSourceOf, failureHookOf } from '../../../wire/companion-types.ts';
import {
  decideDrain,
  decideJoin,
  decideLeave,
  holderToProbe,
  type HolderVerdict,
  type JoinRequest,
  type ProbedHolder,
} from '../../../domain/members/decide-members.ts';
import { isAllowedSilence } from '../../../domain/members/failure-detector.ts';
import { invalid, problem, type Problem } from '../../../domain/base/errors.ts';
import type { Profile } from '../../../domain/base/events.ts';
import type { AgentId, Incarnation } from '../../../domain/base/ids.ts';
import { LARGE_VALUE_HINT, valueBytes } from '../../../domain/base/value-bytes.ts';
import { listedOrUnlisted, presentMember } from '../../../domain/base/state.ts';
import type { Incoming, Subscription } from '../../../ports.ts';
import type { JoinReply } from '../../../wire/messages/answers.ts';
import {
  validatorFor,
  validatorForEither,
  type Admitted,
  type MessageValidator,
} from '../../../wire/validation/validator.ts';
import { AgentBallotSchema, BallotListSchema } from '../../../wire/messages/votes.ts';
import { JoinSchema, type JoinMessage } from '../../../wire/messages/members.ts';
import { ReportSchema } from '../../../wire/messages/work.ts';
import type { AgentOperation } from '../../../wire/subjects.ts';
import { openAdmission } from './admission.ts';
import type { Leader } from '../leader.ts';
import { bytesOfSurvivors } from '../requests/request-bytes.ts';
import { readAnnouncements } from '../requests/read-announcements.ts';
import { entryBytesMaxOf, type Request } from '../requests/request-queue.ts';
import { nameRules } from '../../../lib/parse/name.ts';
import { FetchSchema } from '../../../wire/messages/workflows.ts';
import { fetchPage, report } from './report-endpoint.ts';
import { startsOf } from '../../../lib/term-starts.ts';
import { given } from '../../../domain/base/fields.ts';
import { isStreamName, type AnnouncedSource } from '../../../domain/base/source.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { sumOf } from '../../../lib/sum.ts';
import { payloadToFollow } from '../../heartbeats/max-payload.ts';
import { ballot } from './ballot-endpoint.ts';
import { defaultPools } from '../../../domain/types/default-pools.ts';
import type { SettingValues } from '../../../domain/settings/settings-model.ts';
import { fleetPartOf, storedValuesOf } from '../../../domain/settings/stored-settings.ts';
import { brokerLimitOf, ownKeyOf } from '../../messaging/sealing.ts';
import { NO_KEYS } from '../../../domain/base/key-ids.ts';

const joinValidator = validatorFor(JoinSchema);
const reportValidator = validatorForEither('fetch', validatorFor(FetchSchema), validatorFor(ReportSchema));
const ballotValidator = validatorForEither(
  'ballots',
  validatorFor(BallotListSchema),
  validatorFor(AgentBallotSchema),
);

/** The answer when the last token of the subject is not an agent's id. */
const nobody = problem('INVALID', `the subject names no agent: an id is ${nameRules.id.allowed}`);
const unhandledHook = invalid([
  {
    field: FAILURE_HOOKS_HEADER,
    message: 'must list only types for which `handles` has both TYPE and TYPE:failed',
  },
]);
const unhandledSource = invalid([
  {
    field: SOURCES_HEADER,
    message: 'must name a valid stream for each source, and `handles` must have both NAME and NAME:refused',
  },
]);

/** By how much the digests of a join's header grow, at most, when the profile names their fields. */
const TYPE_HEADER_GROWTH = 3;
/** Likewise, its settings in their event. */
const SETTINGS_HEADER_GROWTH = 8;

export function openAgentEndpoints(leader: Leader): Subscription[] {
  const { bus, subjects, settings } = leader.options;
  const enter = openAdmission(leader, {
    get perSecondMax() {
      return settings.agentRequestsPerSecondMax;
    },
  });
  const serve = <T>(
    operation: AgentOperation,
    validator: MessageValidator<T>,
    handle: (leader: Leader, from: AgentId, body: T, message: Incoming) => void,
  ) =>
    bus.subscribe(subjects.agent(operation, '*'), (message) => {
      const from = subjects.senderOf(message.subject);
      enter(message, from, operation, () => {
        if (operation === 'report' && from !== null && leader.values.serve(message, operation, from)) return;
        const admitted = admit(validator, message, settings.entryBytesMax);
        if (admitted.kind === 'ok' && from !== null) handle(leader, from, admitted.value, message);
        else leader.requestQueue.reject(message, admitted.kind === 'bad' ? admitted.problem : nobody);
      });
    });
  return [
    serve('join', joinValidator, join),
    serve('report', reportValidator, (_, from, body, message) => {
      if ('fetch' in body) fetchPage(leader, from, body, message);
      else report(leader, from, body, message);
    }),
    serve('ballot', ballotValidator, ballot),
  ];
}

/** Limits the message size, because everything decided for one request must fit into one entry. */
function admit<T>(
  validator: MessageValidator<T>,
  { data, headers }: Incoming,
  bytesMax: number,
): Admitted<T> {
  if (data.length <= bytesMax) return validator.admit(data, headers);
  return {
    kind: 'bad',
    problem: problem(
      'TOO_LARGE',
      `a message is at most ${bytesMax} bytes, this one has ${data.length}; ${LARGE_VALUE_HINT}`,
    ),
  };
}

function join(leader: Leader, id: AgentId, body: JoinMessage, message: Incoming): void {
  const incarnation = body.incarnation as Incarnation;
  const failureHooks = failureHooksIn(message);
  const sources = sourcesIn(message);
  // Each source is in the profile, and may get a task.
  const sourceBytes = sumOf(
    sources ?? [],
    (each) => bytesInEntry.event + bytesInEntry.task + 2 * valueBytes(each),
  );
  let hasSettings = false;
  // The agent acts on these replies, so `isRefusal` makes the leader confirm that it still leads before sending them.
  const answer = (decide: Request<unknown>['decide']): void => {
    const bytes =
      message.data.length +
      valueBytes(failureHooks) +
      // Its pools repeat the names in `handles`.
      (body.kind === 'join' ? valueBytes(body.profile.handles) : 0) +
      TYPE_HEADER_GROWTH * (message.headers[TYPES_HEADER]?.length ?? 0) +
      sourceBytes +
      SETTINGS_HEADER_GROWTH * (message.headers[SETTINGS_HEADER]?.length ?? 0) +
      bytesOfSurvivors(listedOrUnlisted(leader.state, id));
    leader.requestQueue.decide(message, {
      bytes,
      decide,
      view: () => ({ ...joined(leader, id), ...(hasSettings && { hasSettings }) }),
      isRefusal: () => true,
    });
  };
  switch (body.kind) {
    case 'join': {
      const unfit = lackOfKey(leader, message);
      if (unfit !== null) {
        leader.requestQueue.refuse(message, unfit);
        break;
      }
      if (!handlesHooks(body.profile, failureHooks)) {
        leader.requestQueue.reject(message, unhandledHook);
        break;
      }
      if (!handlesSources(body.profile, sources)) {
        leader.requestQueue.reject(message, unhandledSource);
        break;
      }
      const announced = announcedIn(leader, body, message);
      if (announced === null) break;
      const { types, announcements = [] } = announced;
      const pools =
        message.headers[SLOTS_HEADER] === SLOTS_BY_KIND
          ? defaultPools(
              { ...body.profile, ...given({ failureHooks }) },
              announcements.map(({ definition }) => definition),
            )
          : undefined;
      const silenceMs = Number(message.headers[MAX_SILENCE_HEADER]);
      const request: JoinRequest = {
        id,
        incarnation,
        profile: normal({ ...body.profile, ...given({ failureHooks, sources, types, pools }) }),
        announcements,
        settings: settingsIn(leader, message),
        maxSilenceMs: isAllowedSilence(silenceMs) ? silenceMs : undefined,
      };
      if (leader.state.members.get(id)?.incarnation === incarnation) leader.liveness.asksAgain(id);
      hasSettings = request.settings !== undefined;
      probeHolder(leader, request, (holder) => answer((context) => decideJoin(context, request, holder)));
      break;
    }
    case 'drain':
      answer((context) =>
        presentMember(leader.state, { id, incarnation }) === undefined
          ? accepted(null)
          : decideDrain(context, id),
      );
      break;
    case 'leave':
      answer((context) => decideLeave(context, { id, incarnation }));
      break;
  }
}

/** An agent that can open neither directives nor assignments would only take work and lose it. */
function lackOfKey({ options }: Leader, { headers }: Incoming): Problem | null {
  const ownKey = ownKeyOf(options.bus);
  if ((headers[KEY_IDS_HEADER]?.split(',') ?? NO_KEYS).includes(ownKey)) return null;
  return problem('NO_KEY', `this agent lacks ${ownKey} in its encryptionKeys, which the leader puts first`);
}

/** Null if it has answered the join: with a refusal, or with a request for the announcements that the fleet lacks. */
function announcedIn(
  { state, requestQueue, options }: Leader,
  { profile, types: sent = [] }: Extract<JoinMessage, { kind: 'join' }>,
  message: Incoming,
): (Pick<Profile, 'types'> & Pick<JoinRequest, 'announcements'>) | null {
  const header = message.headers[TYPES_HEADER];
  if (header === undefined) return {};
  const read = readAnnouncements(state, { header, handles: profile.handles, sent });
  if (read.kind === 'bad') {
    requestQueue.reject(message, read.problem);
    return null;
  }
  const { digests, announcements, wanted } = read.value;
  if (wanted.length === 0) return { types: digests, announcements };
  // The rest of the entry is for the member itself.
  const bytesMax = Math.floor(entryBytesMaxOf(options.settings, options.bus) / 2);
  requestQueue.read(
    message,
    () => ({ term: options.author.term, wantedTypes: wanted, bytesMax, storesIndex: true }),
    false,
  );
  return null;
}

/** An agent that cannot follow the ledger is about to become unelectable, and so gives the fleet none. */
function settingsIn({ options }: Leader, { headers }: Incoming): SettingValues | undefined {
  const needed = payloadToFollow(options.settings, brokerLimitOf(options.bus));
  if (Number(headers[MAX_PAYLOAD_HEADER]) < needed) return undefined;
  const header = headers[SETTINGS_HEADER];
  return header === undefined ? undefined : fleetPartOf(Object.fromEntries(new URLSearchParams(header)));
}

function failureHooksIn({ headers }: Incoming): FailureHook[] | undefined {
  const types = new Set(headers[FAILURE_HOOKS_HEADER]?.match(/[^\s,]+/g));
  return types.size === 0 ? undefined : [...types].sort().map(failureHookOf);
}

function handlesHooks({ handles }: Profile, hooks: readonly FailureHook[] = []): boolean {
  return hooks.every(({ type, hookType }) => handles.includes(type) && handles.includes(hookType));
}

function sourcesIn({ headers }: Incoming): AnnouncedSource[] | undefined {
  const streams = new Map(new URLSearchParams(headers[SOURCES_HEADER]));
  if (streams.size === 0) return undefined;
  const codes = new URLSearchParams(headers[SOURCE_CODE_HEADER]);
  return [...streams].map(([name, stream]) => {
    const [first, ...subjects] = codes.get(name)?.split(' ') ?? [];
    const version = Number(first);
    const hasCode = Number.isSafeInteger(version) && subjects.length > 0;
    return { ...announcedSourceOf(name, stream), ...(hasCode && { code: { version, subjects } }) };
  });
}

function handlesSources({ handles }: Profile, sources: readonly AnnouncedSource[] = []): boolean {
  return sources.every(
    ({ name, stream, refusedType }) =>
      handles.includes(name) && handles.includes(refusedType) && isStreamName(stream),
  );
}

function joined(leader: Leader, id: AgentId): JoinReply {
  const { author, ledgerNow } = leader.options;
  const { heartbeatIntervalMs } = leader.directives;
  const { term, incarnation } = author;
  const { fencingToken, terms, format, members } = leader.state;
  const profile = members.get(id)?.profile;
  return {
    term,
    incarnation,
    fencingToken,
    terms: startsOf(terms),
    heartbeatIntervalMs,
    ledgerAt: ledgerNow(),
    format,
    ...(profile?.types !== undefined && { hasTypes: true }),
    ...(leader.state.settings.length > 0 && { settings: storedValuesOf(leader.state) }),
  };
}

/** Checks whether the process that currently holds the id is alive. */
function probeHolder(
  leader: Leader,
  request: JoinRequest,
  found: (holder: ProbedHolder | null) => void,
): void {
  const holder = holderToProbe(leader.context(), request);
  if (holder === null) {
    found(null);
    return;
  }
  const { incarnation, joinedAt } = holder;
  const done = (verdict: HolderVerdict): void => {
    found({ incarnation, verdict });
  };
  leader.dispatch.probe(request.id, leader.options.settings.probeIntervalMs, (outcome) => {
    // An agent that has just joined may not have opened its inbox yet.
    const isNew = leader.context().at - joinedAt < leader.options.settings.unreachableMs;
    if (outcome.kind === 'noResponders') done(isNew ? 'silent' : 'gone');
    else if (outcome.kind !== 'reply') done('silent');
    else if (outcome.reply.incarnation === incarnation) done('alive');
    else if (outcome.reply.incarnation !== request.incarnation) done('gone');
    // The joining process answered the probe, which says nothing about the holder. The failure detector will decide.
    else if (request.incarnation !== leader.options.author.incarnation) done('silent');
    // The joining process is this leader, so judge the holder by its heartbeats.
    else done(hearsayOf(leader, request.id, incarnation));
  });
}

/** Judges the holder by its heartbeats: a live agent sends at least one in two intervals. */
function hearsayOf(leader: Leader, id: AgentId, incarnation: Incarnation): HolderVerdict {
  const { roster, clock } = leader.options;
  const heartbeat = roster.get(id);
  const lately = 2 * (heartbeat?.intervalMs ?? leader.directives.heartbeatIntervalMs);
  if (heartbeat?.incarnation === incarnation && clock.now() - heartbeat.heardAt < lately) return 'alive';
  return roster.listeningMs < lately ? 'silent' : 'gone';
}

/** Sorts and deduplicates the lists, so that equal profiles compare equal. */
function normal(profile: Profile): Profile {
  const sorted = (names: readonly string[]): string[] => [...new Set(names)].sort();
  const { priority, slots, electable, labels, encoding, failureHooks, sources, types, pools, retired } =
    profile;
  const lists = { capabilities: sorted(profile.capabilities), handles: sorted(profile.handles) };
  return {
    ...lists,
    priority,
    slots,
    electable,
    labels,
    ...given({ encoding, failureHooks, sources, types, pools, retired }),
  };
}
