/** The words for where a group of tasks has failed, which the command and the console share. */
import { sumOf } from '../../lib/sum.ts';
import { FIRST_VERSION } from '../versions/versions.ts';

interface Place {
  readonly step: string | null;
  readonly version: number | null;
  readonly count: number;
}

interface Group {
  readonly count: number;
  readonly places?: readonly Place[] | undefined;
}

/** `at step ship on version 2`, with counts unless that is true of the whole group. Null if there is neither a step nor a later version. */
export function placesText({ count, places = [] }: Group): string | null {
  if (places.every(({ step, version }) => step === null && (version ?? FIRST_VERSION) === FIRST_VERSION))
    return null;
  const rest = count - sumOf(places, (each) => each.count);
  const parts = places.map((each) =>
    each.count === count ? placeText(each) : `${each.count} ${placeText(each)}`,
  );
  return [...parts, ...(rest > 0 ? [`${rest} more`] : [])].join(', ');
}

function placeText({ step, version }: Place): string {
  if (version === null) return 'before any attempt';
  return `${step === null ? '' : `at step ${step} `}on version ${version}`;
}
