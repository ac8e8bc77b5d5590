/** Reads snapshots of format 1 (release 0.1.0, snapshot version 2) by converting them to the shape of format 2. */
import { Fields, isRecord } from '../../domain/base/fields.ts';
import { lossOf } from './entries.ts';
import { markedDigest } from './marked-digest.ts';
import { jsonText, jsonValue } from './values.ts';

type Row = readonly unknown[];

export function isFormat1Snapshot(value: unknown): value is Readonly<Record<string, unknown>> {
  return isRecord(value) && value['v'] === 2;
}

/** Throws `LEDGER_BROKEN` if a row has the wrong length. `restore` checks the fields of the result. */
export function fromFormat1Snapshot(old: Readonly<Record<string, unknown>>): object {
  const field = Fields.named(old, 'it');
  return {
    ...old,
    v: 6,
    terms: [lastTerm(old)],
    pauses: [],
    members: field('members').list(member),
    tasks: field('tasks').list((row) => task(row, old['sequence'])),
    proposals: field('proposals').list(proposal),
    keys: field('keys').list(key),
  };
}

/** Format 1 kept no list of terms, so the list starts with the term of the snapshot. */
function lastTerm({
  term,
  leader,
  fencingToken,
  leaderSince,
  lastElection,
}: Readonly<Record<string, unknown>>): Row {
  const election = Fields.named(lastElection, 'the last election');
  const id = Fields.named(leader, 'a leader')('id').any();
  return [term, id, fencingToken, leaderSince, election('cause').any(), election('durationMs').any()];
}

function member(value: unknown): Row {
  const row = checked(value, 9, 'a member');
  const [apart, lost, completed, sharedUntil] = [null, [], row[8], 0];
  return [...row.slice(0, 8), apart, lost, completed, sharedUntil];
}

/** `changed`: format 1 did not record when a task last changed, so it is the snapshot's sequence. */
function task(value: unknown, changed: unknown): Row {
  const [id, type, payload, ...rest] = checked(value, 20, 'a task');
  const specAndProgress = rest.slice(0, 13);
  const status = rest[9];
  const [attempts, result, error, endedAt] = rest.slice(13);
  const traceparent = null;
  return [
    id,
    type,
    jsonText(payload),
    ...specAndProgress,
    Array.isArray(attempts) ? attempts.map(attempt) : attempts,
    status === 'completed' ? jsonText(result) : null,
    error,
    endedAt,
    changed,
    traceparent,
  ];
}

function attempt(value: unknown): Row {
  const row = checked(value, 9, 'an attempt');
  const [end, error] = row.slice(7);
  const loss = end === 'lost' ? lossOf(Fields.named(error, 'an error')('message').text()) : null;
  return [...row.slice(0, 8), loss, error];
}

function proposal(value: unknown): Row {
  const row = checked(value, 15, 'a proposal');
  const [data, people, peopleBallots] = [jsonValue(row[3]), null, []];
  return [...row.slice(0, 3), data, ...row.slice(4, 10), people, ...row.slice(10), peopleBallots];
}

function key(value: unknown): Row {
  const [name, digest, ...rest] = checked(value, 5, 'a request key');
  return [name, markedDigest(String(digest)), ...rest];
}

function checked(row: unknown, length: number, what: string): Row {
  Fields.row(row, length, what);
  return row as Row;
}
