/** Where the current declarations may differ from those of the previous release. */

/** No entry point exports these, and programs only pass them from one of our functions to another. */
export const privateTypes = ['FleetState', 'Mark', 'NodeCharts'];

/** The reason for each allowed break, by the start of its line in the test's output. The test also fails for an entry that is not needed. */
export const exceptions: Readonly<Record<string, string>> = {
  'conclave VERSION:': 'Its type is the literal version.',
};
