use std::any::Any;
use std::fmt;
use std::sync::Arc;

use super::{DecodeError, Key, Kind, Object, ObjectMeta, Resource, ResourceSpec};
use crate::store::Revision;

/// An object in the typed form of its kind, whichever kind that is. Clones share it.
#[derive(Clone)]
pub struct Typed(Arc<dyn OfAKind>);

trait OfAKind: Any + fmt::Debug + Send + Sync {
    fn meta(&self) -> &ObjectMeta;
    fn kind(&self) -> Kind;
    fn to_object(&self) -> Result<Object, DecodeError>;
    fn at(&self, revision: Revision) -> Typed;
    fn equals(&self, other: &Typed) -> bool;
}

impl<S: ResourceSpec> OfAKind for Resource<S> {
    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn kind(&self) -> Kind {
        S::KIND
    }

    fn to_object(&self) -> Result<Object, DecodeError> {
        Resource::to_object(self)
    }

    fn at(&self, revision: Revision) -> Typed {
        let mut object = self.clone();
        object.metadata.resource_version = Some(revision);
        object.into()
    }

    fn equals(&self, other: &Typed) -> bool {
        other.get().is_some_and(|other| *other == *self)
    }
}

impl Typed {
    /// The metadata, which all kinds have.
    pub fn meta(&self) -> &ObjectMeta {
        self.0.meta()
    }

    /// The kind of the object.
    pub fn kind(&self) -> Kind {
        self.0.kind()
    }

    /// The key of the object.
    pub fn key(&self) -> Key {
        self.meta().key(self.kind())
    }

    /// The untyped form, for a store.
    ///
    /// # Errors
    /// As [`Resource::to_object`].
    pub fn to_object(&self) -> Result<Object, DecodeError> {
        self.0.to_object()
    }

    /// The same object as seen at this revision.
    #[must_use]
    pub fn at(&self, revision: Revision) -> Typed {
        self.0.at(revision)
    }

    /// The object as one of this kind; `None` if it is of another one.
    pub fn get<S: ResourceSpec>(&self) -> Option<Arc<Resource<S>>> {
        Arc::downcast(self.0.clone()).ok()
    }
}

impl<S: ResourceSpec> From<Arc<Resource<S>>> for Typed {
    fn from(object: Arc<Resource<S>>) -> Typed {
        Typed(object)
    }
}

impl<S: ResourceSpec> From<Resource<S>> for Typed {
    fn from(object: Resource<S>) -> Typed {
        Typed(Arc::new(object))
    }
}

impl PartialEq for Typed {
    fn eq(&self, other: &Typed) -> bool {
        self.0.equals(other)
    }
}

impl fmt::Debug for Typed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
