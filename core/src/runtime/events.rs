use crate::api::Key;

/// Whether an event is good news.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// As it should be.
    Normal,
    /// As it should be, after a warning.
    Recovery,
    /// Somebody may have to act.
    Warning,
}

impl EventKind {
    /// The `type` of an Event in the API.
    #[must_use]
    pub fn type_name(self) -> &'static str {
        match self {
            EventKind::Normal | EventKind::Recovery => "Normal",
            EventKind::Warning => "Warning",
        }
    }
}

/// Tells the owner of an object what happened to it (rule events-on-change).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The object.
    pub about: Key,
    /// Its uid, which an object made later under the same name does not have.
    pub uid: String,
    /// Good news or not.
    pub kind: EventKind,
    /// One word for machines.
    pub reason: String,
    /// A sentence for people.
    pub message: String,
}

/// Where events for the owners of objects go (rule events-on-change).
pub trait EventSink: Send + Sync + 'static {
    /// Takes one event. It must not block.
    fn emit(&self, event: &Event);
}

/// Writes events to the log.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogEvents;

impl EventSink for LogEvents {
    fn emit(&self, event: &Event) {
        // A warning to a tenant is not one to whoever runs the server.
        let (kind, reason) = (event.kind.type_name(), &event.reason);
        tracing::info!(object = %event.about, kind, %reason, "{}", event.message);
    }
}
