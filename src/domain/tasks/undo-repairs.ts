/** What a run's undos mean for a manual retry: none may be forgotten, and nothing may go on from work that has been undone. */
import { namesAndRest } from '../../lib/name-list.ts';
import { refused, type Refusal } from '../base/decision.ts';
import type { Discards } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { forgottenBy } from '../workflows/forgetting.ts';
import { recordKinds } from '../workflows/step-kinds.ts';
import { CLOSING_RECORD, pendingUndosIn } from '../workflows/undos.ts';

const NAMES_LISTED = 10;

export const FRESH_KEYS_WARNING =
  'the run has been undone, and its steps get new keys; a payment whose key derives from the order keeps that key, so the service may answer with the refunded charge and take no money';

export function undoneText({ spec }: Task): string {
  return `task ${spec.id} has been undone, so it cannot continue; retry it with \`fresh\` (\`--fresh\`) to run it again from the start`;
}

/** Null unless the retry would forget an undo, or that one has run. The task's records must be in memory. */
export function refusalOfRepair(task: Task, discards: Discards): Refusal | null {
  const { spec, durable } = task;
  const { fresh = false, from, only, skip = false } = discards;
  if (durable?.pendingUndos === undefined || !(fresh || skip || (from ?? only) !== undefined)) return null;
  if (durable.isUndone === true) return fresh ? null : refused('CONFLICT', undoneText(task));
  const { saved } = durable;
  const forgotten = forgottenBy(saved, discards);
  const isForgotten = (record: string): boolean =>
    fresh ||
    (durable.call !== undefined && (skip || durable.callDroppedAt !== undefined)) ||
    saved.has(CLOSING_RECORD) ||
    forgotten.has(record) ||
    // A step that is between tries would begin again under a new key.
    (from !== undefined &&
      saved.get(record)?.kind === recordKinds.try &&
      !saved.has(`${record} (failure 1)`));
  const lost = [
    ...new Set([...pendingUndosIn(saved)].flatMap(([record, step]) => (isForgotten(record) ? step : []))),
  ];
  if (lost.length > 0) {
    const names = namesAndRest(lost, lost.length, NAMES_LISTED);
    const ending =
      durable.call === undefined
        ? 'cancel it to run its undos'
        : `drop its call (\`--skip --call ${durable.call}\`) to ${durable.callDroppedAt === undefined ? 'run them' : 'give them up'}`;
    return refused(
      'CONFLICT',
      `this would forget the undos of ${names}; retry task ${spec.id} without options to continue it, or ${ending}`,
    );
  }
  const undo = fresh ? undefined : [...forgotten].find((name) => saved.get(name)?.journal?.undo === 'undoes');
  return undo === undefined
    ? null
    : refused(
        'CONFLICT',
        `this would forget that ${undo} has run; retry from a later step, or with \`fresh\``,
      );
}
