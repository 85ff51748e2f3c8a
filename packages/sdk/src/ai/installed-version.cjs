// @ts-check
/** A plain `require` is the form of a JSON import that Node, Jest and bundlers all take. @type {string} */
exports.installedVersion = require("ai/package.json").version;
