/**
 * Removes a fleet's streams before a restore, if that provably loses nothing. A stream may go if it is empty, if an interrupted restore
 * left it and nothing can have written to it since, or if it is a whole ledger that records no work. Otherwise no stream is removed.
 */
import { ConclaveError } from '../../domain/base/errors.ts';
import { eventTable } from '../../domain/fleet/event-table.ts';
import {
  answerOf,
  ask,
  deleteStream,
  describeStream,
  rangeOf,
  updateStream,
  type StreamDescription,
} from '../../nats/backup/stream-admin.ts';
import { dataOf } from '../../nats/streams/jetstream-api.ts';
import { restoreMarkIn } from '../../nats/streams/restore-mark.ts';
import { closed, closureOf } from '../../nats/streams/restore-subjects.ts';
import { ledgerLast, streamNamesOf, streamTable } from '../../nats/streams/stream-table.ts';
import { decodeEntry } from '../../wire/encoding/entry.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import type { Job } from './job.ts';
import { plainBytes } from './stored-bytes.ts';

/** What the events are about that agents cause merely by running. Any other event, also one of a later release, counts as work. */
const idleTopics: ReadonlySet<string> = new Set([
  'term',
  'format',
  'encryption',
  'member',
  'request',
  'statechart',
  'type',
  'settings',
  'broker',
  'clock',
]);
/** Applies only while something subscribes to the leader's subject without answering. */
const LEADER_TIMEOUT_MS = 2_000;

/** Returns the names of the streams that it has removed. Throws `CONFLICT` if the fleet has data, or a leader. */
export async function clearTarget(job: Job): Promise<string[]> {
  const { access, fleet } = job;
  const subjects = subjectsOf(fleet);
  const ledger = await describeStream(access, subjects.stream);
  const isStaged = ledger !== null && closureOf(ledger.config) === 'staged';
  // A restore opens the other streams just before the ledger. No agent has used them while that ledger is still staged.
  const interrupted = isStaged ? restoreMarkIn(ledger.config)?.id : undefined;
  const found: string[] = [];
  for (const kind of ledgerLast) {
    const stream = streamTable[kind].name(subjects);
    const description = kind === 'ledger' ? ledger : await describeStream(access, stream);
    if (description === null) continue;
    found.push(stream);
    const { config } = description;
    const isLeftOver =
      closureOf(config) === 'staged' ||
      (interrupted !== undefined && restoreMarkIn(config)?.id === interrupted);
    const { messages } = rangeOf(description);
    if (kind !== 'ledger' && !isLeftOver && messages !== 0)
      throw hasData(fleet, `stream ${stream} holds ${streamTable[kind].contents}`);
  }
  if (ledger !== null && !isStaged) await closeIdleLedger(job, ledger);
  // The ledger goes last, since it is the evidence about the others if this is interrupted too.
  for (const stream of found) await deleteStream(access, stream);
  return found;
}

/** Work may arrive during the check. So the ledger is closed to writes, and the entries that were added until then are checked too. */
async function closeIdleLedger(job: Job, ledger: StreamDescription): Promise<void> {
  const { access, fleet } = job;
  const subjects = subjectsOf(fleet);
  let isClosed = closureOf(ledger.config) !== null;
  try {
    const checked = await requireIdle(job, ledger, 0);
    if (await hasLeader(job))
      throw new ConclaveError(
        'CONFLICT',
        `fleet ${fleet} has never had work, but agents are running on it: stop them, and restore again; nothing was changed`,
      );
    isClosed = true;
    await updateStream(access, closed(ledger.config, 'examined'));
    const latest = await describeStream(access, subjects.stream);
    if (latest !== null) await requireIdle(job, latest, checked);
  } catch (error) {
    if (isClosed) await updateStream(access, { ...ledger.config, subjects: [subjects.ledger] });
    throw error;
  }
}

/** Checks the entries after `checked`, and returns the sequence of the last. */
async function requireIdle(job: Job, ledger: StreamDescription, checked: number): Promise<number> {
  const { access, fleet } = job;
  const { stream } = subjectsOf(fleet);
  const { first, last } = rangeOf(ledger);
  if (!(first <= 1)) throw hasData(fleet, `its ledger has reached entry ${last}`);
  for (let seq = checked + 1; seq <= last; seq += 1) {
    const read = await ask(access, `STREAM.MSG.GET.${stream}`, { seq });
    const what = `entry ${seq} of stream ${stream}`;
    const data = dataOf(answerOf(access, read, `${what} cannot be read`));
    const entry = decodeEntry(plainBytes(job, { kind: 'entry', place: seq }, data, what));
    if (entry === null)
      throw hasData(fleet, `entry ${seq} of its ledger cannot be decoded, and may record work`);
    const work = entry.events.find(
      ({ type }) => !(type in eventTable && idleTopics.has(eventTable[type].about)),
    );
    if (work !== undefined) throw hasData(fleet, `entry ${seq} of its ledger records ${work.type}`);
  }
  return last;
}

function hasLeader({ access, fleet }: Job): Promise<boolean> {
  const request = {
    subject: subjectsOf(fleet).api('status'),
    data: Buffer.from('{}'),
    timeoutMs: LEADER_TIMEOUT_MS,
  };
  return new Promise((resolve) => {
    access.bus.request(request, ({ kind }) => resolve(kind === 'reply'));
  });
}

function hasData(fleet: string, evidence: string): ConclaveError {
  const streams = streamNamesOf(subjectsOf(fleet)).join(', ');
  return new ConclaveError(
    'CONFLICT',
    `fleet ${fleet} has data: ${evidence}; nothing was changed. Restore to servers that do not have this fleet, or ` +
      `give up its data: stop the agents, and delete its streams (${streams}) with \`nats stream rm\``,
  );
}
