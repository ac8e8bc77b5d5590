/** Further saved values of a step whose answer does not fit into one. */
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import { SAVED_VALUE_BYTES_MAX } from '../../../domain/base/workflow-bounds.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { toJsonText } from '../../../wire/encoding/json-text.ts';
import type { Value } from '../journal/operation.ts';

export function bytesOf(value: unknown): number {
  return Buffer.byteLength(toJsonText(value));
}

/** Whether a value of this size must be stored by itself. */
export function isLarge(bytes: number): boolean {
  return bytes > SAVED_VALUE_BYTES_MAX - bytesInMessage.resultRecord;
}

export function partName(step: string, number: number): string {
  return `${step} (part ${number})`;
}

export function partOf(step: string, number: number, value: unknown): Value {
  return { name: partName(step, number), kind: recordKinds.part, value };
}
