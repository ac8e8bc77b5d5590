/** The names of Conclave's own statecharts. A separate file, so that the tabs need not load the code that draws them. */
export const processKinds = ['agent', 'election', 'coordinator'] as const;
export const ledgerKinds = ['member', 'task', 'proposal'] as const;
export const kinds = [...processKinds, ...ledgerKinds];

/** Undefined if the route's id names one of the user's machines. */
export function ownKindIn(id: string | null): (typeof kinds)[number] | undefined {
  return kinds.find((each) => each === id);
}
