//! A row of a table: what a user has set up and types, and what must happen.
//!
//! Commands, setups and checks are shell code, and the shell also expands the fields of the kubeconfig. They run in an
//! empty home directory, with the variables that [`super::lab`] and [`super::users`] define.

use super::relay::Fault;

/// One input for both programs.
#[derive(Clone, Copy)]
pub struct Row {
    pub name: &'static str,
    /// The fields of the current cluster in `~/.kube/config`, in YAML's flow style.
    pub cluster: &'static str,
    /// The fields of the current user in `~/.kube/config`, in YAML's flow style.
    pub user: &'static str,
    /// Runs after the kubeconfig is written, in the same shell as the command.
    pub setup: &'static str,
    /// The arguments that follow both commands.
    pub typed: &'static str,
    pub place: Place,
    /// What the relay at `$RELAY` does instead of forwarding a request.
    pub fault: Option<Fault>,
    pub kubectl: Part,
    pub plugin: Part,
    /// Why the plugin does not do what kubectl does. Empty if it does.
    pub difference: &'static str,
}

/// The command of one program, and what it must do.
#[derive(Clone, Copy)]
pub struct Part {
    pub command: &'static str,
    pub outcome: Outcome,
    /// The user of all requests for objects, as the audit log names it. `None` if it does not matter.
    pub identity: Option<&'static str>,
    /// The relays and proxies that the program uses, in alphabetical order. Empty for a direct connection.
    pub route: &'static str,
    /// Must succeed afterwards. The files `out` and `err` contain the program's output, and `requests` contains the
    /// headers that the relays received.
    pub check: &'static str,
}

/// How a command ends. Texts are compared without regard to case, and `|` separates alternatives.
#[derive(Clone, Copy)]
pub enum Outcome {
    /// It exits with 0, and selects exactly these objects: `NAMESPACE/KIND.GROUP/NAME`, separated by spaces.
    Selects(&'static str),
    /// It exits with 1, and its error contains the text. The plugin's error must be one line.
    Refuses(&'static str),
    /// It exits with the status, and its output or its error contains the text.
    Exits(i32, &'static str),
}

/// Where the command runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Without a terminal, as in a script.
    Script,
    /// With a terminal as standard input and standard error, on which the user types this text.
    Terminal(&'static str),
    /// With the variables and the service account of a pod. Its user and its namespace are both called `pod`.
    Pod,
}

/// A row in which alice selects the ConfigMap `a` in the namespace `shop` of her context. The methods change it.
pub const fn row(name: &'static str) -> Row {
    let kubectl = Part {
        command: "kubectl delete --dry-run=server",
        outcome: Outcome::Selects("shop/configmap/a"),
        identity: Some("alice"),
        route: "",
        check: "",
    };
    Row {
        name,
        cluster: "server: $SERVER, certificate-authority: $PKI/ca.crt",
        user: "token: $ALICE",
        setup: "",
        typed: "cm/a",
        place: Place::Script,
        fault: None,
        kubectl,
        plugin: Part { command: "kubectl-gc preview delete -o json", ..kubectl },
        difference: "",
    }
}

/// A row that is named after its arguments.
pub const fn typing(typed: &'static str) -> Row {
    row(typed).typed(typed)
}

/// Like [`row`], for rows about the connection. The plugin runs `why`, which needs no lists and takes a third of the
/// time.
pub const fn connecting(name: &'static str) -> Row {
    let row = row(name);
    row.commands(row.kubectl.command, "kubectl-gc why -o json")
}

/// The input.
impl Row {
    pub const fn cluster(self, cluster: &'static str) -> Row {
        Row { cluster, ..self }
    }

    pub const fn user(self, user: &'static str) -> Row {
        Row { user, ..self }
    }

    pub const fn setup(self, setup: &'static str) -> Row {
        Row { setup, ..self }
    }

    pub const fn typed(self, typed: &'static str) -> Row {
        Row { typed, ..self }
    }

    pub const fn in_pod(self) -> Row {
        Row { place: Place::Pod, ..self }
    }

    pub const fn on_terminal(self, input: &'static str) -> Row {
        Row { place: Place::Terminal(input), ..self }
    }

    /// Connects through the relay, which must inject `fault` at least once.
    pub const fn fault(self, fault: Fault) -> Row {
        let cluster = "server: $RELAY, certificate-authority: $PKI/ca.crt";
        Row { cluster, fault: Some(fault), ..self }.via("fault relay")
    }

    pub const fn commands(mut self, kubectl: &'static str, plugin: &'static str) -> Row {
        (self.kubectl.command, self.plugin.command) = (kubectl, plugin);
        self
    }
}

/// The expectations.
impl Row {
    pub const fn selects(self, objects: &'static str) -> Row {
        self.outcomes(Outcome::Selects(objects), Outcome::Selects(objects))
    }

    /// Both programs refuse, each in its own words.
    pub const fn refused(mut self, kubectl: &'static str, plugin: &'static str) -> Row {
        (self.kubectl.identity, self.plugin.identity) = (None, None);
        self.outcomes(Outcome::Refuses(kubectl), Outcome::Refuses(plugin))
    }

    /// For commands that have the same meaning but different output.
    pub const fn outcomes(mut self, kubectl: Outcome, plugin: Outcome) -> Row {
        (self.kubectl.outcome, self.plugin.outcome) = (kubectl, plugin);
        self
    }

    pub const fn by(mut self, identity: &'static str) -> Row {
        (self.kubectl.identity, self.plugin.identity) = (Some(identity), Some(identity));
        self
    }

    pub const fn by_plugin(mut self, identity: &'static str) -> Row {
        self.plugin.identity = Some(identity);
        self
    }

    /// The commands need not request any object.
    pub const fn by_anyone(mut self) -> Row {
        (self.kubectl.identity, self.plugin.identity) = (None, None);
        self
    }

    pub const fn via(mut self, route: &'static str) -> Row {
        (self.kubectl.route, self.plugin.route) = (route, route);
        self
    }

    pub const fn check(self, check: &'static str) -> Row {
        self.checks(check, check)
    }

    pub const fn checks(mut self, kubectl: &'static str, plugin: &'static str) -> Row {
        (self.kubectl.check, self.plugin.check) = (kubectl, plugin);
        self
    }

    /// An intended difference: the plugin's command ends in another way.
    pub const fn but(mut self, plugin: Outcome, reason: &'static str) -> Row {
        self.plugin.outcome = plugin;
        if matches!(plugin, Outcome::Refuses(_)) {
            (self.plugin.identity, self.plugin.route) = (None, "");
        }
        self.differs(reason)
    }

    /// An intended difference that the commands or the checks contain.
    pub const fn differs(self, reason: &'static str) -> Row {
        Row { difference: reason, ..self }
    }
}
