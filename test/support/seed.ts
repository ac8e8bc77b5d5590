/** The seed of the random tests. It is fixed, so that no run fails by chance. `SEED=n` tries other cases. */
export const SEED = Number(process.env['SEED'] || 1);
