/**
 * The forms of a stored value: of a payload, a result, a saved value or the data of a message, between the request that brings it and
 * the reply that shows it. Users' data is always inside JSON text, so it is never mistaken for another form.
 *
 * Code that depends on the form tests for some forms with the guards below, and names all that remain with `satisfies`. A new form then
 * fails to compile there, instead of silently taking the last branch. docs/internals/recipes.md says how to add one.
 */
import type { TextEdit } from '../../lib/text-edit.ts';
import type { Brand } from './ids.ts';

/** What a validated request has, and so what a decision is given. */
export type RequestValue = JsonText | UploadedValue;

/** What an event has. A decision turns an upload into a large value with `storeValue`. */
export type LedgerValue = JsonText | LargeValue;

/** What the state has. Only `apply` makes stubs, so no event brings a value as one. */
export type StoredValue = LedgerValue | Stub;

/** What a decision may put into a new task or message: a value of its request, or one that a schedule or a delayed message has. */
export type DecidedValue = RequestValue | LedgerValue;

export type AnyValue = RequestValue | StoredValue;

/** In place of a value that does not exist, such as the result of an open task. A user's null is the text `null`. */
export type NoValue = null | undefined;

/** The value itself (`src/wire/encoding/json-text.ts`). */
export type JsonText = string;

// The other forms are branded. Otherwise the compiler would take any form that has the fields of another for that one, as it would
// take an upload for a large value. The brands exist only at compile time.

interface LargeFields {
  /** SHA-256 of its JSON text, in base64url. */
  readonly hash: string;
  readonly bytes: number;
  /** The start of its JSON text. */
  readonly preview: string;
}

/** Names a value in the value stream by its content, and never changes. Where that lies is in `FleetState.values`, so compaction changes no task. */
export type LargeValue = Brand<LargeFields & { readonly edit?: LargeEdit }, 'LargeValue'>;

/**
 * Only of the state of a machine or an actor, and never in an event: the stream has `base`, from which the value differs by this edit.
 * Its positions count bytes of UTF-8, and its text has one character for each byte.
 */
interface LargeEdit extends TextEdit {
  readonly base: LargeValue;
}

/** What the agent says of the text that its edit of a large value gives. An event leaves out a preview that has not changed. */
export interface EditOutcome {
  readonly hash: string;
  readonly preview?: string;
}

export type EditedValue = LargeValue & { readonly edit: LargeEdit };

/** A record: a run of bytes in one message of the value stream. */
export interface Reference {
  readonly sequence: number;
  readonly offset: number;
  readonly length: number;
  /** Digest of the record's bytes. */
  readonly hash: string;
}

interface UploadFields extends LargeFields {
  /** Id of the stream that it was written to. */
  readonly stream: string;
  readonly records: readonly Reference[];
}

/** A value that the value stream has acknowledged, and that the ledger does not know yet. */
export type UploadedValue = Brand<UploadFields, 'UploadedValue'>;

interface StubFields {
  readonly segment: number;
  readonly bytes: number;
  /** Only of a machine's state in a base: how it differs from the text there, after `count` edits. `bytes` is of the edited text. */
  readonly edit?: TextEdit & { readonly count: number };
}

/** Stands in for a payload, result or saved value that has moved to a segment of its task. */
export type Stub = Brand<StubFields, 'Stub'>;

export function largeValue({ hash, bytes, preview }: LargeFields): LargeValue {
  return { hash, bytes, preview } as LargeValue;
}

export function editedValue({ hash, bytes, preview }: LargeFields, edit: LargeEdit): EditedValue {
  return { hash, bytes, preview, edit } as EditedValue;
}

export function uploadedValue(fields: UploadFields): UploadedValue {
  return fields as UploadedValue;
}

export function stub(fields: StubFields): Stub {
  return fields as Stub;
}

// No form has a tag, so each is recognised by a field. Its `satisfies` proves that no other form has that field.

export function isLargeValue(stored: AnyValue | NoValue): stored is LargeValue {
  if (typeof stored !== 'object' || stored === null || !('preview' in stored) || 'records' in stored)
    return false;
  stored satisfies LargeValue;
  return true;
}

export function isEditedValue(stored: AnyValue | NoValue): stored is EditedValue {
  return isLargeValue(stored) && stored.edit !== undefined;
}

export function isUploaded(stored: AnyValue | NoValue): stored is UploadedValue {
  if (typeof stored !== 'object' || stored === null || !('records' in stored)) return false;
  stored satisfies UploadedValue;
  return true;
}

export function isStub(stored: AnyValue | NoValue): stored is Stub {
  if (typeof stored !== 'object' || stored === null || !('segment' in stored)) return false;
  stored satisfies Stub;
  return true;
}

/** The whole JSON text, if the value has it in memory. */
export function textIn(stored: AnyValue | NoValue): JsonText | undefined {
  if (typeof stored === 'string') return stored;
  stored satisfies LargeValue | UploadedValue | Stub | NoValue;
  return undefined;
}

/**
 * The large value that must stay in the value stream for as long as anything has this value. Holders, and so erasure, follow from it.
 * `countLarge` keeps the same account for the saved values and messages of a task.
 */
export function largeValueNeededBy(stored: StoredValue | NoValue): LargeValue | undefined {
  if (isLargeValue(stored)) return stored.edit?.base ?? stored;
  stored satisfies JsonText | Stub | NoValue;
  return undefined;
}

export function largeValuesNeededBy(values: readonly (StoredValue | NoValue)[]): LargeValue[] {
  return values.map(largeValueNeededBy).filter((each) => each !== undefined);
}

/** The id of the segment that its task must keep for as long as it has this value. */
export function segmentNeededBy(stored: StoredValue | NoValue): number | undefined {
  if (isStub(stored)) return stored.segment;
  stored satisfies JsonText | LargeValue | NoValue;
  return undefined;
}

/** How much a `ColdReader` reads before a query can show or search the value. It never reads a large value, which clients fetch in parts. */
export function bytesToRead(stored: StoredValue | NoValue): number {
  if (isStub(stored)) return stored.bytes;
  stored satisfies JsonText | LargeValue | NoValue;
  return 0;
}

export function needsRead(stored: StoredValue | NoValue): boolean {
  return bytesToRead(stored) > 0;
}

/** The value as an event has it. Only an upload changes, and `storeValue` must record that first. */
export function ledgerForm(value: DecidedValue): LedgerValue {
  return isUploaded(value) ? largeValue(value) : (value satisfies JsonText | LargeValue);
}
