/** How many cases of one kind a test tries. `.ci/run` asks for the small number, with `SAMPLES=small`. */
export function sample({ usual, small }: { readonly usual: number; readonly small: number }): number {
  return process.env['SAMPLES'] === 'small' ? small : usual;
}
