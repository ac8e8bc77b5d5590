/** Parsed JSON, which may be read without narrowing. */
export type UncheckedJson = ReturnType<typeof JSON.parse>;
