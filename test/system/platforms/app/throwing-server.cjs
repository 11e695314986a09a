// The command, with a bug that strikes when a line arrives on standard input.

process.stdin.once("data", (line) => {
  setTimeout(function plantedBug() {
    const error = new Error("a planted bug");
    if (String(line).startsWith("throw")) throw error;
    void Promise.reject(error);
  });
});
require("./node_modules/varve/dist/varve.cjs");
