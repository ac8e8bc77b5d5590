/** The previous release of Conclave, as the baseline of the working tree. */
import { oldRelease, PREVIOUS_RELEASE } from '../../test/support/old-release.ts';
import { atLeast, atMost, type Target } from '../measures/finding.ts';
import { Missing } from './programs.ts';

export interface Release {
  readonly name: string;
  /** Path of its main module. */
  readonly library: string;
}

/** For rates. Turns of one build differ by about a tenth. */
export const BESIDE_RELEASE = atLeast(0.9);
/** The same for times and sizes. */
export const COST_BESIDE_RELEASE = atMost(1.1);

export function besideReleases<Side>(releases: readonly Side[]): { rival: Side; target: Target }[] {
  return releases.map((rival) => ({ rival, target: BESIDE_RELEASE }));
}

export function isReleaseName(name: string | null): boolean {
  return /^Conclave \d/.test(name ?? '');
}

/** Builds it on first use. Throws `Missing` in a clone that lacks its commit. */
export async function previousRelease(): Promise<Release> {
  const built = await oldRelease();
  if (built === null) throw new Missing(`release ${PREVIOUS_RELEASE} cannot be built from a shallow clone`);
  return { name: `Conclave ${PREVIOUS_RELEASE}`, library: built.index };
}
