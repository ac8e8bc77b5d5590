/** Which tests of the previous release run against the working tree: those that use the product as a program does. */

export const vitestFiles = {
  include: [
    'examples/**/*.test.ts',
    'test/{ai,deployments,hooks,machines,plain-actors,sources,steps,workflows}/**/*.test.ts',
    // Votes and placement. Their tests in `test/unit` call private functions.
    'test/integration/{fleet,members,people,tasks}.test.ts',
    'test/simulation/{limits,votes}/*.test.ts',
    'test/simulation/placement/daemons.test.ts',
    'test/simulation/sdk/sdk.test.ts',
    'test/simulation/tasks/task-{timing,types}.test.ts',
  ],
  exclude: [
    // These test private parts.
    'test/sources/{commits,readers}.test.ts',
    // These test an upgrade, a cluster's faults and a transcript of the `nats` command.
    'test/hooks/older-release.test.ts',
    'test/sources/{cluster,example}.test.ts',
  ],
};

/** The other files in `test/python` run, except for the tests that are marked `release`. */
export const omittedPythonFiles = [
  // These test private parts.
  'test_connections.py',
  'test_package.py',
  'test_round_trips.py',
  'test_search.py',
  // The working tree opens the same stores.
  'test_store_0_6.py',
  'test_store_0_7.py',
];
