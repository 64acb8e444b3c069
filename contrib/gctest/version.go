package gctest

// version is the version of gc-daemon that this gctest belongs to.
const version = "0.1.0"

// copy-to writes the commit of gc-daemon's repository here, if it is known.
const copiedFrom = ""
