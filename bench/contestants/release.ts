/** The previous release of Conclave, as the baseline of the working tree. */
import { oldRelease } from '../../test/support/old-release.ts';
import { atLeast } from '../measures/finding.ts';
import { RELEASE } from '../selection.ts';
import { Missing } from './programs.ts';

export interface Release {
  readonly name: string;
  /** Path of its main module. */
  readonly library: string;
}

/** For rates. Turns of one build differ by about a tenth. */
export const BESIDE_RELEASE = atLeast(0.9);

/** Builds it on first use. Throws `Missing` in a clone that lacks its commit. */
export async function previousRelease(): Promise<Release> {
  const built = await oldRelease(RELEASE);
  if (built === null) throw new Missing(`release ${RELEASE} cannot be built from a shallow clone`);
  return { name: `Conclave ${RELEASE}`, library: built.index };
}
