import { CHILD_FAILED, type TaskError } from '../../domain/base/events.ts';
import { errorText } from '../../domain/base/error-text.ts';
import { DoNotRetry } from './do-not-retry.ts';
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/**
 * What `call` throws if a child failed or was cancelled. Unless it is caught, the parent fails at once, since a retry would get the same
 * outcome.
 */
export class ChildFailed extends DoNotRetry {
  static {
    recogniseAcrossCopies(this, 'ChildFailed');
  }

  override readonly name: 'ChildFailed' = CHILD_FAILED;
  /** Id of the child. */
  readonly id: string;
  /** How the child ended. */
  readonly status: 'failed' | 'cancelled';
  /** The code of the child's error, if it has one. The whole error is the `cause`. */
  readonly code: string | undefined;

  /** @internal */
  constructor(
    step: string,
    {
      id,
      status,
      error,
    }: { readonly id: string; readonly status: 'failed' | 'cancelled'; readonly error?: TaskError },
    cause?: Error,
  ) {
    const end = status === 'failed' ? `failed: ${errorText(error)}` : 'was cancelled';
    super(`child ${id} of ${step} ${end}`, error === undefined ? undefined : { cause: cause ?? error });
    this.id = id;
    this.status = status;
    this.code = error?.code;
  }
}
