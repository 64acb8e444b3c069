//! A simulated API server without controllers.

use std::time::{Duration, Instant};

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::Value;
use tempfile::NamedTempFile;

pub const FAMILY: &str = "cm/owner @a\ncm/child @a owners=[cm/owner]";
pub const OWNER: &str = "/api/v1/namespaces/a/configmaps/owner";
pub const CHILD: &str = "/api/v1/namespaces/a/configmaps/child";

pub struct World(pub Front);

impl World {
    pub fn new(objects: &str) -> World {
        let mut server = ApiServer::new(7);
        server.switches.namespace_controller = false;
        server.load(Timestamp::now(), objects).unwrap();
        World(Front::start(server).unwrap())
    }

    pub fn kubeconfig(&self) -> String {
        kubeconfig(&self.0.url())
    }

    pub fn kubeconfig_file(&self) -> NamedTempFile {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, self.kubeconfig()).unwrap();
        file
    }

    pub fn get(&self, path: &str) -> Value {
        let response = self.0.with(|server| server.handle(Timestamp::now(), &Request::get(path)));
        serde_json::from_slice(response.body_bytes()).unwrap()
    }

    pub fn delete(&self, path: &str) {
        assert_eq!(self.code(&Request::delete(path)), 200, "{path}");
    }

    pub fn exists(&self, path: &str) -> bool {
        self.code(&Request::get(path)) != 404
    }

    pub fn wait_until_gone(&self, path: &str) {
        until(&format!("{path} is gone"), || !self.exists(path));
    }

    fn code(&self, request: &Request) -> u16 {
        self.0.with(|server| server.handle(Timestamp::now(), request).code)
    }
}

pub fn kubeconfig(server: &str) -> String {
    format!(
        "current-context: test
clusters: [{{name: test, cluster: {{server: '{server}'}}}}]
users: [{{name: test, user: {{token: secret-token}}}}]
contexts: [{{name: test, context: {{cluster: test, user: test}}}}]
"
    )
}

pub fn until(what: &str, holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < Duration::from_secs(60), "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
