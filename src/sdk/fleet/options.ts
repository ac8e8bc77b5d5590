/** Options of `connectFleet` and `joinFleet`, and their validation. An error names every invalid field and its allowed values. */
import { settingsFrom, defaultSettings, type GivenSettings } from '../../domain/settings/settings.ts';
import { fsyncPolicies, fsyncSources, type Fsync } from '../../domain/health/durability.ts';
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import type { Profile } from '../../domain/base/events.ts';
import { isRecord, given } from '../../domain/base/fields.ts';
import { internalSettings, type Settings } from '../../domain/settings/settings.ts';
import type { BroughtConnections } from '../../nats/connection/connection.ts';
import type { NatsAuth } from '../../nats/connection/credentials.ts';
import { refuseWebSocket, serverUrls } from '../../nats/connection/server-urls.ts';
import type { Handler } from '../tasks/handler.ts';
import type { Inspect } from '../../runtime/messaging/inspect-option.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import type { VoteHandler } from '../../runtime/agent/vote-handler.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { ProfileSchema } from '../../wire/messages/members.ts';
import { plain } from '../../wire/encoding/plain.ts';
import { isReplyPrefix } from '../../wire/subjects.ts';
import { checkNames, type NamesOf } from '../../wire/validation/unknown-name.ts';
import type { FleetOptions } from './session.ts';
import {
  addresses,
  duration,
  flag,
  callback,
  callbacks,
  ledgerBytes,
  listenAddress,
  logger,
  observer,
  silence,
} from '../options/option-values.ts';
import type { OpenTelemetryApi } from '../tasks/tracing.ts';
import type { WhileLeading } from '../agent/while-leading.ts';
import { isIdName, nameProblem } from '../../lib/parse/name.ts';
import type { CarriedInput } from '../../domain/base/carried.ts';
import type { AroundHook, LogHook } from '../hooks/types.ts';
import { profileOf, registryIn } from '../definition/registry.ts';
import type { TaskHandler } from '../definition/binding.ts';
import type { EncryptionOptions } from '../options/encryption-keys.ts';

export interface ConnectOptions extends NatsAuth, BroughtConnections, EncryptionOptions {
  /**
   * Addresses of NATS servers. Default `nats://127.0.0.1:4222`. Credentials in an address (`nats://user:secret@host`) are used unless you
   * pass others.
   */
  readonly servers?: string | readonly string[] | undefined;
  /** Ignores the addresses that a NATS cluster advertises. It does not apply to `connection`. Default false. */
  readonly onlyGivenServers?: boolean | undefined;
  /** Name of the fleet: 1–63 of `A-Za-z0-9_-`. Default `default`. */
  readonly fleet?: string | undefined;
  /**
   * How long a call retries while it gets no reply from a leader. Default 15 s, or up to 60 s while an electable agent is present. A write
   * that throws `TIMEOUT` may have taken effect, so repeat it only with an `idempotencyKey`. No write is retried beyond `requestWindowMs`
   * (two minutes).
   */
  readonly timeoutMs?: number | undefined;
  /** Prefix of reply subjects, if your permissions require one. Default `_INBOX`. */
  readonly inboxPrefix?: string | undefined;
  /** JetStream domain of the ledger, if it is not the server's own. */
  readonly jetstreamDomain?: string | undefined;
  /**
   * `always` if your NATS servers have `sync_interval: always`, otherwise `lazy`. Servers do not report this setting, so the status shows
   * it as unknown unless you pass it.
   */
  readonly fsync?: Fsync['policy'] | undefined;
  /**
   * How the value of `fsync` is known, as the status shows it. Pass `started` if this program configured the server. Default `asserted`.
   */
  readonly fsyncSource?: Fsync['source'] | undefined;
  /**
   * If an electable agent passes settings, they are stored and apply to the whole fleet. A client's `maxRetries`, `quorum` and
   * `proposalTimeoutMs` are the defaults for its own requests.
   */
  readonly settings?: GivenSettings | undefined;
  /** The `@opentelemetry/api` module. Each task and call then becomes part of the caller's active trace. Default: no tracing. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
  /** Whether the trace's `baggage` is stored with tasks and messages too. It may contain visitors' data. Default false. */
  readonly baggage?: boolean | undefined;
  /**
   * Returns context to propagate with each task and message that this client sends, such as `{ tenant }`: at most 2 KiB of strings.
   * Handlers read it as `carried`.
   */
  readonly carried?: (() => CarriedInput | undefined) | undefined;
  /** A logger like pino. Default: errors and warnings go to standard error as JSON lines. */
  readonly log?: Log | undefined;
}

/** `inboxPrefix` is omitted because an agent's reply prefix is fixed: `_INBOX_agent.<fleet>.<id>`. */
export interface JoinOptions extends Omit<ConnectOptions, 'inboxPrefix'> {
  /** Id of the agent: 1–63 of `A-Za-z0-9_-`, unique in the fleet. */
  readonly id: string;
  /** Names such as `gpu` or `gpu.a100`, which a task can require. Default none. */
  readonly capabilities?: readonly string[] | undefined;
  /** Elections prefer agents with a higher priority. Also the agent's weight in votes by priority. Default 0. */
  readonly priority?: number | undefined;
  /**
   * How many tasks of any kind the agent runs at once. By default it has three pools: one slot for plain tasks and bare handlers, ten for
   * workflows, and ten for actors and machines.
   */
  readonly slots?: number | undefined;
  /** Whether the agent may lead. Default true. */
  readonly electable?: boolean | undefined;
  /** Joins as if `fleet.retire` had been called for it, so that a restart gives it no new tasks. Default false. */
  readonly retired?: boolean | undefined;
  /**
   * How long the agent may be silent, as with a blocked event loop, before it is declared dead. If its host freezes, its tasks wait this
   * long to be reassigned. At most an hour, and never less than `deadAfterIntervals` heartbeats. Default: 30 s, unless the fleet sets
   * `deadAfterIntervals`.
   */
  readonly maxSilenceMs?: number | undefined;
  /** Labels shown with the agent. Keys follow the rules for ids; values have up to 255 characters. Default none. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /**
   * The handlers: a list like `[scan.handle(…)]` (see `defineTask`), or an object with a function for each task type,
   * whose payloads are `unknown`. `*` handles every other type. A handler may run more than once for a task. A list may have
   * several versions of one type: a task that has begun stays on its version, and new tasks get the highest.
   */
  readonly tasks?: readonly TaskHandler[] | Readonly<Record<string, Handler>> | undefined;
  /**
   * Hooks that wrap each attempt, each actor call and each try of a step. The first hook is the outermost. The work runs in the hook's
   * async context. A hook learns the outcome, but cannot change, delay or prevent it. Default none.
   */
  readonly around?: readonly AroundHook[] | undefined;
  /** Gets each line that this agent's handlers log, with its task. A replay repeats none. Default none. */
  readonly onLog?: LogHook | undefined;
  /** Votes on proposals. Without this function the agent is no voter, and fills no seat of a panel. */
  readonly vote?: VoteHandler | undefined;
  /**
   * Called when this agent starts to lead, and aborted through its `signal` when it stops. Calls in one process never overlap. If it
   * throws, it is called again after a backoff. Elections prefer agents that have this function to all others. Default none.
   */
  readonly whileLeading?: WhileLeading | undefined;
  /**
   * XState's `inspect` option, a function or an observer, for this agent's own statecharts. Events contain no payloads, results or
   * credentials. Default none.
   */
  readonly inspect?: Inspect | undefined;
  /**
   * How long to wait for admission while there is no leader, or while another process with this id is unresponsive. Default: no
   * limit, with a logged warning after 5 s and then every 30 s.
   */
  readonly joinTimeoutMs?: number | undefined;
  /**
   * Whether this agent creates the ledger if the fleet has none. Otherwise it waits for `conclave init`, because a server with a wrong key
   * or data folder can make an existing ledger look missing. Default: only on Conclave's own server, or on loopback without a login.
   */
  readonly createLedger?: boolean | undefined;
  /** Number of ledger replicas, if this agent creates the ledger. Default 3, or 1 if the server refuses that. */
  readonly replicas?: 1 | 3 | undefined;
  /**
   * Byte limit of the ledger, if this agent creates it: at least 16 MiB. JetStream reserves it twice, for the ledger and
   * for its snapshots. Default 1 GiB, or less if the account has no capacity. A smaller ledger lowers `keptBytesMax`.
   */
  readonly ledgerBytesMax?: number | undefined;
  /**
   * Where to place the ledger, if this agent creates it: in a named cluster, or on servers with all of these tags. Default:
   * the cluster that this process is connected to.
   */
  readonly ledgerPlacement?:
    | { readonly cluster?: string | undefined; readonly tags?: readonly string[] | undefined }
    | undefined;
  /**
   * Set this if your NATS server uses the permissions in `infra/nats/permissions`. As leader, this agent then replies to each
   * agent only under that agent's own reply prefix. Default false.
   */
  readonly arePrefixesPinned?: boolean | undefined;
  /**
   * Whether the agent leaves on SIGTERM, SIGINT and SIGHUP. After the last agent has left, the program has 3 s to finish before
   * the signal ends the process. A second signal ends it immediately. If your program handles the signal itself, await
   * `agent.ended` in that handler and then exit. Default true.
   */
  readonly handleSignals?: boolean | undefined;
  /**
   * Where to serve `/healthz` and `/readyz`, as `conclave agent --health` does: a port on loopback, or an address like `0.0.0.0:8201`.
   * The join throws `CONFLICT` if it cannot listen there. A simulation serves none. Default none.
   */
  readonly probes?: number | string | undefined;
}

/** Option names, checked against the types by the compiler. A misspelt option is rejected with a suggestion. */
const address = {
  servers: addresses,
  onlyGivenServers: flag,
  fleet: true,
  timeoutMs: duration,
  jetstreamDomain: true,
  encryptionKeys: true,
  encryptionKeysFile: true,
  fsync: true,
  fsyncSource: true,
  settings: true,
  openTelemetry: true,
  baggage: flag,
  carried: callback,
  log: logger,
  user: true,
  pass: true,
  token: true,
  creds: true,
  nkey: true,
  jwt: true,
  authenticator: (value: unknown) => (Array.isArray(value) ? callbacks : callback)(value),
  tls: true,
  connection: (value: unknown) =>
    callback(Reflect.get(Object(value), 'isClosed')) === null ? null : 'must be a NATS connection',
  connect: callback,
};

export const connectNames: NamesOf<ConnectOptions> = { ...address, inboxPrefix: true };

export const joinNames: NamesOf<JoinOptions> = {
  ...address,
  id: true,
  capabilities: true,
  priority: true,
  slots: true,
  electable: true,
  retired: flag,
  maxSilenceMs: silence,
  labels: true,
  tasks: true,
  around: callbacks,
  onLog: callback,
  vote: true,
  whileLeading: callback,
  inspect: observer,
  joinTimeoutMs: duration,
  replicas: true,
  createLedger: flag,
  ledgerBytesMax: ledgerBytes,
  ledgerPlacement: true,
  arePrefixesPinned: flag,
  handleSignals: flag,
  probes: listenAddress,
};

const profileValidator = validatorFor(ProfileSchema);

/** Throws `INVALID`. */
export function profileFrom(options: JoinOptions): Profile {
  const fields: FieldProblem[] = [];
  if (typeof options.id !== 'string' || !isIdName(options.id)) {
    fields.push({ field: 'id', message: nameProblem('id') });
  }
  const registry = registryIn(options.tasks, fields);
  if (options.vote !== undefined && typeof options.vote !== 'function') {
    fields.push({ field: 'vote', message: 'must be a function' });
  }
  const capabilities = options.capabilities ?? [];
  const profile = plain({
    // Leave a string as it is so that validation rejects it. Spreading would turn it into a list of characters.
    capabilities: typeof capabilities === 'string' ? capabilities : [...capabilities],
    priority: options.priority ?? 0,
    slots: options.slots ?? 1,
    electable: options.electable ?? true,
    labels: options.labels ?? {},
    handles: [...registry.keys()],
    ...(options.retired === true && { retired: true }),
  }) as Profile;
  const checked = profileValidator.check(profile);
  if (checked.kind === 'bad') {
    const renamed = (checked.problem.fields ?? []).map((each) => ({
      ...each,
      field: each.field.replace(/^handles/, 'tasks'),
    }));
    fields.push(...renamed);
  }
  if (fields.length > 0) throw invalidFields(fields);
  return {
    ...profile,
    capabilities: sorted(profile.capabilities),
    ...profileOf(registry, options.slots),
    ...given({ maxSilenceMs: options.maxSilenceMs }),
  };
}

/** Throws `INVALID`. */
export function checkJoin(options: JoinOptions): void {
  checkConnect(options, joinNames);
  if (options.ledgerPlacement !== undefined)
    checkNames(options.ledgerPlacement, { cluster: true, tags: true }, 'ledgerPlacement');
}

/** `names` lists every accepted option, including any beyond the connection options. Throws `INVALID`. */
export function checkConnect<T extends Omit<ConnectOptions, 'inboxPrefix'> = ConnectOptions>(
  options: T & Pick<ConnectOptions, 'inboxPrefix'>,
  names: NamesOf<T>,
): void {
  checkNames(options, names);
  if (options.inboxPrefix !== undefined && !isReplyPrefix(options.inboxPrefix))
    throw invalidField('inboxPrefix', 'must be _INBOX, or start with it');
  if (options.jetstreamDomain !== undefined && !isDomain(options.jetstreamDomain)) {
    throw invalidField(
      'jetstreamDomain',
      'must be the name of a JetStream domain: no dots, spaces or wildcards',
    );
  }
  checkWord('fsync', options.fsync, fsyncPolicies);
  checkWord('fsyncSource', options.fsyncSource, fsyncSources);
  if (options.fleet !== undefined && !isIdName(options.fleet)) throw invalidField('fleet', nameProblem('id'));
}

/** Returns the settings with defaults filled in. Throws `INVALID`, naming every unknown, invalid or contradictory setting. */
export function settingsOf(given: GivenSettings = {}): Settings {
  const internal = internalSettings.filter((name) => isRecord(given) && name in given);
  checkNames(
    given,
    { ...defaultSettings, ...Object.fromEntries(internal.map((name) => [name, true])) },
    'settings',
  );
  return settingsFrom(given);
}

function checkWord(field: string, given: string | undefined, words: readonly string[]): void {
  if (given === undefined || words.includes(given)) return;
  throw invalidField(field, `must be ${words.join(' or ')}`);
}

/**
 * Throws `INVALID` if `connection` is given without `connect` or `servers`. The ledger needs its own connections, which would
 * otherwise go to the default address on localhost.
 */
export function checkLedgerWay({ connection, connect, servers }: ConnectOptions): void {
  if (connection === undefined || connect !== undefined) return;
  if (servers !== undefined) {
    refuseWebSocket(serverUrls(servers).servers);
    return;
  }
  throw invalidField(
    'connect',
    'is required with connection (or set servers): the ledger uses a separate connection',
  );
}

/** Extracts the options that `Fleet` needs. */
export function fleetOptionsOf({
  timeoutMs,
  settings = {},
  openTelemetry,
  baggage,
  carried,
}: ConnectOptions): FleetOptions {
  return { ...given({ timeoutMs, openTelemetry, baggage, carried }), defaults: settings };
}

function isDomain(text: string): boolean {
  return /^[^\s.*>]+$/.test(text);
}

function sorted(names: readonly string[]): string[] {
  return [...new Set(names)].sort();
}
