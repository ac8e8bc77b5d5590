/** Asks whether a fleet already has a ledger in another JetStream domain, before an agent creates a second one. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConclaveError } from '../../domain/base/errors.ts';
import { domainRemedy, LEDGER_HEADER, parseLedgerId } from '../../wire/ledger-id.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import type { NatsBus } from '../bus/bus.ts';
import type { ServerInfo } from '../connection/client.ts';
import { callApi, isFault, type ApiOutcome, type SendRequest } from '../streams/jetstream-api.ts';

/** Applies only while something subscribes to the ledger's subject without answering, such as `nats sub '>'`. */
const censusTimeoutMs = 2_000;
/** A leader publishes its directives once a second by default. */
const leaderListenMs = 1_200;
/** Once the agent is going to be refused, naming the domain is worth a longer wait. */
const refusalListenMs = 3_000;
/** A cluster may deliver to a stream that another agent has just created before its API knows the stream. */
const recheckPausesMs = [0, 250];

export interface LedgerSearch {
  readonly fleet: string;
  readonly bus: Pick<NatsBus, 'subscribe' | 'countStreams'>;
  /** Sends to the JetStream that this process is configured to use. */
  readonly request: SendRequest;
  readonly server: ServerInfo | undefined;
  readonly jetstreamDomain: string | undefined;
}

/** The domain that this process is configured to use; empty if there is none. */
function configuredDomain({ server, jetstreamDomain }: LedgerSearch): string {
  return jetstreamDomain ?? server?.domain ?? '';
}

/** Whether other JetStream domains are likely. A leaf node outside a cluster uses its own name as its cluster's. */
function mayHaveOtherDomains(search: LedgerSearch): boolean {
  const { server } = search;
  return (
    configuredDomain(search) !== '' || server?.jetstream !== true || server.cluster === server.server_name
  );
}

/** A quick check before an electable agent joins. It costs nothing on a server or cluster without domains. */
export async function checkLedgerDomain(search: LedgerSearch): Promise<ConclaveError | null> {
  if (!mayHaveOtherDomains(search) || !isMissing(await lookUp(search), search)) return null;
  return (await isCaptured(search)) ? refusal(search, await leaderDomain(search, refusalListenMs)) : null;
}

/** For a stream that is missing here. Returns the error to stop with, or null if no other ledger was found. */
export async function findLedgerElsewhere(search: LedgerSearch): Promise<ConclaveError | null> {
  const own = configuredDomain(search);
  // A leaf connection may be configured to deny the ledger's subject, but it must carry the leader's directives.
  const heard = own === '' ? null : await leaderDomain(search, leaderListenMs);
  if ((heard === null || heard === own) && !(await isCaptured(search))) return null;
  return refusal(search, heard ?? (await leaderDomain(search, refusalListenMs)));
}

async function isCaptured({ fleet, bus }: LedgerSearch): Promise<boolean> {
  const { stream, ledger: subject } = subjectsOf(fleet);
  return (await bus.countStreams({ subject, stream, enough: 1, timeoutMs: censusTimeoutMs })) > 0;
}

/** Null if the stream turns out to be here after all. */
async function refusal(search: LedgerSearch, domain: string | null): Promise<ConclaveError | null> {
  let hasJetStream = true;
  for (const pauseMs of recheckPausesMs) {
    await sleep(pauseMs);
    const outcome = await lookUp(search);
    if (!isMissing(outcome, search)) return null;
    hasJetStream = isFault(outcome, 'streamMissing');
  }
  const place = domain === null || domain === '' ? 'another JetStream' : `JetStream domain ${domain}`;
  const why = hasJetStream
    ? 'and a second one here would run its tasks twice'
    : 'which this server reaches over a leaf connection (do not enable JetStream here)';
  const remedy = `${domainRemedy(domain)}, or electable to false (--no-electable)`;
  return new ConclaveError(
    hasJetStream ? 'LEDGER_MISCONFIGURED' : 'JETSTREAM_MISSING',
    `fleet ${search.fleet} already has a ledger in ${place}, ${why}; ${remedy}`,
    { fields: [{ field: 'jetstreamDomain', message: 'must name the domain that holds the ledger' }] },
  );
}

function lookUp({ request, fleet }: LedgerSearch): Promise<ApiOutcome> {
  return new Promise((resolve) =>
    callApi(request, { verb: `STREAM.INFO.${subjectsOf(fleet).stream}` }, resolve),
  );
}

function isMissing(outcome: ApiOutcome, { server, jetstreamDomain }: LedgerSearch): boolean {
  if (outcome.kind === 'noResponders') return jetstreamDomain === undefined && server?.jetstream !== true;
  return isFault(outcome, 'streamMissing') || isFault(outcome, 'noJetStream');
}

/** The domain in a leader's directives, or null if no leader announces one in time. */
function leaderDomain({ bus, fleet }: LedgerSearch, listenMs: number): Promise<string | null> {
  return new Promise((resolve) => {
    const end = (domain: string | null): void => {
      clearTimeout(timer);
      orders.close();
      resolve(domain);
    };
    const timer = setTimeout(end, listenMs, null);
    const orders = bus.subscribe(subjectsOf(fleet).agent('orders', '*'), ({ headers }) => {
      end(parseLedgerId(headers[LEDGER_HEADER])?.domain ?? null);
    });
  });
}
