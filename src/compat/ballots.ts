/**
 * Which subject a ballot travels on when it is cast under the voter's own name. 0.1.0 had only `api.vote`, and its permission files
 * allow no other. 0.2.0 added `person.ballot.<name>`, the only one that its role `person` may use. An outside voter may use either.
 */
import { ConclaveError } from '../domain/base/errors.ts';
import { normalizePerson } from '../lib/parse/name.ts';

export interface OwnBallot {
  readonly name: string;
  /** Null if the proposal could not be read. The leader's reply then determines the subject. */
  readonly proposal: { readonly people?: { readonly names: readonly string[] } | null } | null;
  /** Sends the ballot on `api.vote`. */
  readonly asVoter: () => Promise<unknown>;
  /** Sends the ballot on `person.ballot.<name>`. */
  readonly asPerson: () => Promise<unknown>;
}

export async function castOwnBallot({ name, proposal, asVoter, asPerson }: OwnBallot): Promise<void> {
  if (proposal?.people?.names.includes(normalizePerson(name)) !== true) {
    try {
      await asVoter();
      return;
    } catch (error) {
      // The broker forbids `api.vote` to this user, or the leader wants the person's own subject. Nothing was recorded.
      if (!isForbidden(error)) throw error;
    }
  }
  await asPerson();
}

export function isForbidden(error: unknown): boolean {
  return error instanceof ConclaveError && error.code === 'FORBIDDEN';
}
