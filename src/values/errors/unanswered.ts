/** What a request throws if its task gives no answer. */
import type { UnansweredReason } from '../../domain/answers/answers-model.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

const texts: Readonly<Record<UnansweredReason, string>> = {
  completed: 'has completed without answering the request',
  continued: 'has continued as new without answering the request that it had accepted',
  cancelled: 'was cancelled before it replied to the request',
  failed: 'has failed before it replied to the request, which it keeps for a retry',
  skipped: 'was retried with skip, which has dropped the request',
};

/** Thrown by a request whose recipient has ended or failed without a reply. Its code is `ALREADY_ENDED`. */
export class Unanswered extends ConclaveError {
  static {
    recogniseAcrossCopies(this, 'Unanswered');
  }

  /** Id of the task that had the request last. */
  readonly task: string;
  /** Why there is no reply. If it is `failed`, a retry of the task may still process the request. */
  readonly reason: UnansweredReason;

  constructor(task: string, reason: UnansweredReason, label = `task ${task}`) {
    super('ALREADY_ENDED', `${label} ${texts[reason]}`);
    this.task = task;
    this.reason = reason;
  }
}
