/** Whether the fleet has exactly one ledger, in the JetStream domain that this process is configured to use. */
import { isFault, objectAt, readOutcome } from '../../nats/streams/jetstream-api.ts';
import { identityOf } from '../../nats/topology/stream-census.ts';
import { supersededSubject } from '../../nats/topology/superseded.ts';
import {
  areDifferentLedgers,
  describeLedger,
  domainRemedy,
  LEDGER_HEADER,
  parseLedgerId,
  RECOVERY_GUIDE,
  type LedgerId,
} from '../../wire/ledger-id.ts';
import { hasCause } from '../../wire/messages/status-causes.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { request, type Diagnostics } from './diagnostics.ts';
import { error, ok, type Finding } from './finding.ts';

const check = 'one ledger';
const CENSUS_MS = 2_000;

export interface LedgerSurvey {
  /** Streams that answer on the ledger's subject; 0 also if these credentials may not publish there. */
  readonly active: number;
  readonly superseded: number;
  /** The different ledgers that leaders' directives named. The id in a heartbeat may be stale or forged. */
  readonly heard: readonly LedgerId[];
}

export async function surveyLedgers(
  ports: Diagnostics['ports'],
  subjects: Subjects,
  listenMs: number,
): Promise<LedgerSurvey> {
  const { clock } = ports;
  const { bus } = ports.plain;
  const heard: LedgerId[] = [];
  const orders = bus.subscribe(subjects.agent('orders', '*'), ({ headers }) => {
    const id = parseLedgerId(headers[LEDGER_HEADER]);
    if (id !== null && heard.every((known) => areDifferentLedgers(known, id))) heard.push(id);
  });
  const census = { stream: subjects.stream, timeoutMs: CENSUS_MS };
  const [active, superseded] = await Promise.all([
    mayPublish(ports, subjects.ledger).then((isAllowed) =>
      isAllowed ? bus.countStreams({ ...census, subject: subjects.ledger, enough: 2 }) : 0,
    ),
    bus.countStreams({ ...census, subject: supersededSubject(subjects.fleet), enough: 1 }),
    new Promise<void>((resolve) => clock.setTimeout(resolve, listenMs)),
  ]);
  orders.close();
  return { active, superseded, heard };
}

/** False if the server lists what this user may publish to, without the subject. An attempt would be logged as a violation. */
async function mayPublish(ports: Diagnostics['ports'], subject: string): Promise<boolean> {
  const user = readOutcome(await request(ports, '$SYS.REQ.USER.INFO', CENSUS_MS));
  if (user.kind !== 'answer') return true;
  const { allow } = objectAt(objectAt(objectAt(user.body, 'data'), 'permissions'), 'publish');
  const covers = (each: unknown): boolean =>
    each === subject ||
    (typeof each === 'string' && each.endsWith('>') && subject.startsWith(each.slice(0, -1)));
  return !Array.isArray(allow) || allow.some(covers);
}

export function checkOneLedger({ streams, status }: Diagnostics, survey: LedgerSurvey): Finding {
  const { active, superseded, heard } = survey;
  if (active > 1 || heard.length > 1 || ('value' in status && hasCause(status, 'two_ledgers'))) {
    const where = heard.length > 1 ? heard.map(describeLedger).join('; ') : 'in different JetStream domains';
    return error(check, `the fleet has two ledgers (${where})`, RECOVERY_GUIDE);
  }
  if (superseded > 0)
    return error(check, 'a second ledger was superseded, and may hold tasks that never ran', RECOVERY_GUIDE);
  if (streams.ledger.kind === 'answer') return ok(check, describeLedger(identityOf(streams.ledger.body)));
  const [elsewhere] = heard;
  const isMissing = streams.ledger.kind === 'noResponders' || isFault(streams.ledger, 'streamMissing');
  if (!isMissing || (active === 0 && (elsewhere?.domain ?? '') === ''))
    return ok(check, 'no other was found');
  const where = elsewhere === undefined ? 'in another JetStream' : describeLedger(elsewhere);
  return error(check, `the ledger is not here but ${where}`, domainRemedy(elsewhere?.domain ?? null));
}
